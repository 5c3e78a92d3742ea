import type { Decision } from "../decision.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import type { RuleOverrides } from "../membership/change-membership.ts";
import { restartOutdated } from "../lifecycle/restart-outdated.ts";
import { removeLostVoter, repair } from "../membership/repair.ts";
import { grow } from "../membership/replicas.ts";
import type { Observation } from "../observation.ts";
import { dependsOnPartner, type Partner } from "./observed-partner.ts";
import { currentReport } from "./operator-report.ts";
import { partnerProblem, partnerRunning, fitProblem } from "./site-members.ts";
import { blindSpot } from "./second-primary.ts";

/** How a standby differs from the ordinary membership rules. Its members have no vote that a replacement must keep. */
export const STANDBY_OVERRIDES: RuleOverrides = {
  repair: (observation) => removeLostVoter(observation) ?? repair(observation),
};

/** Applies the rules that precede the ordinary lifecycle of a site with a partner. */
export function followPartner(observation: Observation): Decision | undefined {
  const { partner, members, cluster, recorded } = observation;
  if (!partner || !members) return undefined;
  if (partner.role === "Switching")
    return wait("SwitchingOver", "waiting for the switchover to end", RETRY_MS.memberProcess, recorded.operation);
  if (partner.misplaced) {
    const { id: memberId, ordinal } = partner.misplaced;
    const message = `removing member ${memberId}, which was added before the last switchover`;
    return act({ kind: "RemoveMember", memberId, ordinal }, "ReplacingMember", message);
  }
  // A primary that has dropped its standby removes the members. They must neither rejoin nor lose their volumes.
  const problem = dependsOnPartner(observation) && cluster.desired > 0 && admissionProblem(observation, partner);
  return problem ? blocked(observation, problem) : undefined;
}

/** Records the partner's cluster ID. The pods come first, because a cluster with an ID gets no defaults of a new one. */
export function joinPartner(observation: Observation, partner: Partner): Decision | undefined {
  const primary = partnerRunning(observation).find(({ healthy }) => healthy);
  const isEmpty = partner.pods.every(({ hasData }) => hasData !== true);
  if (isEmpty && partner.report?.hasHadData) return blocked(observation, lostDataMessage(observation, partner));
  if (isEmpty && partner.mayBootstrap) return createPair(observation, partner);
  if (!primary || !observation.members || partner.role !== "Standby") {
    const remedy = partner.pods.some(({ hasData }) => hasData)
      ? `${partner.name} has the data, so recover or fail over there`
      : "only if neither site has ever had data, remove spec.partner until this one is ready";
    return blocked(observation, `a new cluster joins its partner, but ${partnerProblem(observation)}; ${remedy}`);
  }
  const problem = admissionProblem(observation, partner) ?? fitProblem(observation);
  if (problem !== undefined) return blocked(observation, problem);
  const message = `joining ${partner.name} as its standby`;
  if (!observation.statefulSet) return grow(observation) ?? wait("JoiningPartner", message, RETRY_MS.pod);
  return act({ kind: "LatchCluster", clusterId: primary.clusterId }, "JoiningPartner", message);
}

/** Only a person can choose between a backup and an empty cluster. */
function lostDataMessage({ cluster }: Observation, { name, report }: Partner): string {
  const restore =
    report?.role === "Primary"
      ? `restore a backup in place in ${name}`
      : 'delete both EtcdClusters, restore a backup into a new one, and run "kubectl kvorum add-standby"';
  const cause = `${name} has lost its data, or the pods that hold it do not respond, so ${cluster.name} starts no empty cluster`;
  return `${cause}. To continue from a backup, ${restore}. To start empty, delete ${name} with its PVCs, and create it again`;
}

/**
 * Creates a pair from two new sites. Each starts its pods, so that the other can see their empty volumes, and its report
 * that it has never had data. The site whose name sorts first then bootstraps as any cluster does, so no two manifests
 * can disagree about it.
 */
function createPair(observation: Observation, partner: Partner): Decision | undefined {
  const { name, pods } = partner;
  const { cluster, statefulSet } = observation;
  const scaling = (statefulSet?.replicas ?? 0) < cluster.desired ? grow(observation) : undefined;
  if (scaling) return scaling;
  const silent = pods.find(({ ordinal, hasData }) => ordinal < cluster.desired && hasData === undefined);
  if (silent) {
    const cause = `a new cluster joins its partner, but the operator does not reach ${silent.name} (${silent.problem})`;
    const isPartnerNew = pods.some(({ hasData }) => hasData === false);
    return blocked(
      observation,
      isPartnerNew ? `${cause}; two new sites need the same spec.replicas to form a pair` : cause,
    );
  }
  if (cluster.name < name) {
    const remedy = `if this lasts, check that its operator runs, and that spec.partner of ${name} names ${cluster.name}`;
    const message = `waiting for ${name} to confirm that it is new: ${remedy}`;
    return currentReport(partner) ? undefined : wait("JoiningPartner", message, RETRY_MS.pod);
  }
  return (
    restartOutdated(observation) ?? wait("JoiningPartner", `waiting for ${name} to become the primary`, RETRY_MS.pod)
  );
}

function admissionProblem({ cluster }: Observation, { name, pods }: Partner): string | undefined {
  const pod = pods.find(({ running, admitsMembers }) => running && !admitsMembers);
  if (!pod) return undefined;
  return `${pod.name} does not admit these members: name ${cluster.name} in spec.partner of ${name}, and wait for its rollout`;
}

function blocked(observation: Observation, cause: string): Decision {
  const message = [cause, ...blindSpot(observation)].join(". ");
  return wait("StandbyBlocked", message, RETRY_MS.pod, observation.recorded.operation);
}
