import type { Finding, OperatorReport } from "../../../types/cluster/operator-report.ts";
import { truncateMessage } from "../../backup/status-message.ts";
import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";
import { failoverFinding } from "./failover-possible.ts";
import { missingUsers, reportedUsers } from "./missing-users.ts";
import { isPaired, type Partner } from "./observed-partner.ts";
import { switchoverFinding } from "./switchover-possible.ts";

/** The age at which a running operator renews an unchanged report. */
export const REPORT_RENEWAL_MS = 25_000;
/** This limit outlasts a renewal, the operator's restart and a change of its leader. */
const REPORT_LIFETIME_MS = 120_000;

/** Computes what this site's operator tells the partner's. Returns undefined without a partner. */
export function operatorReport(observation: Observation, decision: Decision): OperatorReport | undefined {
  const { partner, recorded, replacement, cluster } = observation;
  if (!partner) return undefined;
  const { role } = partner;
  const hasHadData = recorded.clusterId !== undefined || replacement !== undefined || cluster.adopt !== undefined;
  if (role === "Switching" || !isPaired(observation)) return { role, hasHadData };
  return {
    role,
    hasHadData,
    switchover: shortened(switchoverFinding(observation, partner, decision)),
    ...(role === "Standby" && { failover: shortened(failoverFinding(observation)) }),
    users: reportedUsers(partner),
    missingUsers: missingUsers(partner),
  };
}

/** Returns the partner's report, unless its operator has stopped renewing it. */
export function currentReport({ report }: Partner): OperatorReport | undefined {
  return report && report.ageMs < REPORT_LIFETIME_MS ? report : undefined;
}

function shortened(finding: Finding): Finding {
  return { ...finding, message: truncateMessage(finding.message) };
}
