import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import type { Finding } from "../../../types/cluster/operator-report.ts";
import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";
import type { Partner } from "./observed-partner.ts";
import { hasDiverged, partnerProblem, switchoverCount } from "./site-members.ts";
import { failingPartnerPod, switchoverObstacle } from "./switch-over.ts";

/** The reasons of a standby that matches its spec, apart from a requested switchover. */
const SETTLED_REASONS: ReadonlySet<ClusterReason> = new Set(["AsWanted", "SwitchingOver", "SwitchoverBlocked"]);

/** Finds what this site's operator can see of the obstacles to a switchover. */
export function switchoverFinding(observation: Observation, partner: Partner, { reason, message }: Decision): Finding {
  const { name } = observation.cluster;
  if (reason === "RolloutInProgress")
    return { status: "False", reason, message: `${name} is restarting its members, one at a time` };
  const standbyObstacle = (): string | undefined =>
    SETTLED_REASONS.has(reason) ? switchoverObstacle(observation) : message;
  const obstacle = partner.role === "Standby" ? standbyObstacle() : primaryObstacle(observation, partner);
  if (obstacle !== undefined) return { status: "False", reason: "SwitchoverBlocked", message: obstacle };
  const [standby, next] = [partner.role === "Standby" ? name : partner.name, switchoverCount(observation) + 1];
  const advice = `to switch over, set spec.partner.switchover of ${standby} to ${String(next)}`;
  return { status: "True", reason: "InSync", message: advice };
}

/** A member of the primary calls each of the standby's before a switchover, over a link that the standby cannot test. */
function primaryObstacle(observation: Observation, { name, pods }: Partner): string | undefined {
  if (hasDiverged(observation)) return partnerProblem(observation);
  if (observation.members && pods.every(({ memberId }) => memberId === undefined)) return `${name} has no members`;
  const failing = failingPartnerPod(observation);
  return failing && `${observation.cluster.name} cannot use ${failing.name} (${failing.cause})`;
}
