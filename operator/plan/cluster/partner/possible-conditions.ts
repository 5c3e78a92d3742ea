import type { Finding } from "../../../types/cluster/operator-report.ts";
import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";
import { failoverFinding } from "./failover-possible.ts";
import { respondingPartners, type Partner } from "./observed-partner.ts";
import { currentReport } from "./operator-report.ts";
import { partnerProblem } from "./site-members.ts";
import { switchoverFinding } from "./switchover-possible.ts";

type Update = Finding & { readonly type: "SwitchoverPossible" | "FailoverPossible" };

/** Computes SwitchoverPossible and FailoverPossible from the findings of both operators, so that both sites agree. */
export function possibleConditions(observation: Observation, partner: Partner, decision: Decision): readonly Update[] {
  if (partner.role === "Switching") return [];
  const own = switchoverFinding(observation, partner, decision);
  const isStandby = partner.role === "Standby";
  const reported = reportedFinding(partner, "switchover");
  // A switchover needs nothing from the primary's operator.
  const switchover = isStandby
    ? decisive([own, reported])
    : decisive([reported, own, reported ?? missingSwitchover(observation, partner)]);
  const failover = isStandby
    ? failoverFinding(observation)
    : (reportedFinding(partner, "failover") ?? missingFinding(observation, partner, "FailoverImpeded"));
  return [
    { ...(switchover ?? own), type: "SwitchoverPossible" },
    { ...failover, type: "FailoverPossible" },
  ];
}

/** A rolling update comes first, because it explains the member that the other site misses. */
function decisive(findings: readonly (Finding | undefined)[]): Finding | undefined {
  return (
    findings.find((finding) => finding?.reason === "RolloutInProgress") ??
    findings.find((finding) => finding !== undefined && finding.status !== "True")
  );
}

/** Returns a finding of the partner's operator, if that knows its site in the opposite role. */
function reportedFinding(partner: Partner, kind: "switchover" | "failover"): Finding | undefined {
  const report = currentReport(partner);
  const finding = report?.role === partner.role ? undefined : report?.[kind];
  if (!finding || finding.status === "True" || finding.reason === "RolloutInProgress") return finding;
  return { ...finding, message: `${partner.name} reports: ${finding.message}` };
}

function missingSwitchover(observation: Observation, partner: Partner): Finding {
  if ((currentReport(partner)?.role ?? "Standby") === "Standby")
    return missingFinding(observation, partner, "SwitchoverBlocked");
  const message = `waiting for the operator of ${partner.name} to see that its site is the standby`;
  return { status: "False", reason: "SwitchingOver", message };
}

/** Explains why a primary has no finding of its standby's operator. */
function missingFinding(observation: Observation, partner: Partner, reason: Finding["reason"]): Finding {
  const { name, pods, report } = partner;
  if (observation.members && pods.every(({ memberId }) => memberId === undefined))
    return { status: "False", reason, message: `${name} has no members` };
  if (report && !currentReport(partner))
    return { status: "False", reason, message: `the operator of ${name} has stopped reporting: check that it runs` };
  const message =
    respondingPartners(partner).length > 0
      ? `${name} has not reported as a standby: check that its operator runs`
      : partnerProblem(observation);
  return { status: "Unknown", reason: "PartnerUnreachable", message };
}
