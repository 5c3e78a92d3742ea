import { podName } from "../../../types/names.ts";
import { hasOwnCorruptAlarm } from "../../../types/cluster/corrupt-alarm.ts";
import type { Decision } from "../decision.ts";
import { failingPods } from "../status/failing-pods.ts";
import { hasAllWritesOf, runningMembers, survivors, type Survivor } from "../lifecycle/survivors.ts";
import { act, operationFor, RETRY_MS, wait } from "../make-decision.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, faultsOf, podAt, unhealthyPodMessage } from "../member-pod.ts";
import { nodeProblem } from "../node-problem.ts";
import type { Claim, Member, Observation, Pod } from "../observation.ts";
import { hasQuorum, voters } from "../quorum.ts";
import { earlierCopies } from "../storage/kept-copies.ts";
import { rankCopies } from "../storage/saved-copies.ts";
import { deleteDiskCommand } from "../volume-problem.ts";
import { dependsOnPartner } from "./observed-partner.ts";
import { firstRows } from "../seeding/replaced-volumes.ts";
import { isEmpty } from "../storage/volume-role.ts";
import { seedingOperation, seedOrdinal } from "../seeding/seed.ts";

/** Describes why a member cannot become the primary on its own volume. */
export function promotionObstacle(observation: Observation, chosen: Survivor): string | undefined {
  const askForStore = "name a backup store in spec.recovery.storeRef";
  if (!dependsOnPartner(observation)) return `only a standby can fail over in place: ${askForStore}`;
  if (memberDamage(observation, chosen.ordinal))
    return `${chosen.name} has damaged data: name an intact member, or salvage its volume`;
  if (hasOwnCorruptAlarm(chosen.process))
    return `${chosen.name} has the CORRUPT alarm: name another member or, to accept its data, ${askForStore}`;
  if (claimAt(observation, chosen.ordinal)?.terminating !== false)
    return `the PVC of ${chosen.name} would disappear with its pod: name another member, or ${askForStore}`;
  return undefined;
}

/** Lists the members that could be promoted on their volumes, the most advanced one first. */
export function usableSurvivors(observation: Observation): readonly Survivor[] {
  return survivors(observation).filter(
    ({ ordinal, process }) =>
      !memberDamage(observation, ordinal) &&
      !hasOwnCorruptAlarm(process) &&
      claimAt(observation, ordinal)?.terminating === false,
  );
}

/**
 * Lists the pods whose earlier copies can be promoted, because the cluster has lost the volumes of all its voters. The
 * member that was joining does not count.
 */
export function promotableCopies(observation: Observation): readonly Pod[] {
  const mayHoldVoter = (claim: Claim): boolean => {
    const process = podAt(observation, claim.ordinal)?.process;
    if (process?.kind === "Running") return !process.isLearner;
    if (process?.kind === "Starting")
      return !process.refusesToStart && process.memberId !== observation.recorded.operation?.memberId;
    return process?.kind !== "Waiting" && !isEmpty(observation, claim);
  };
  const copies = earlierCopies(observation);
  if (
    dependsOnPartner(observation) ||
    observation.claims.some((claim) => !copies.includes(claim) && mayHoldVoter(claim))
  )
    return [];
  const pods = rankCopies(observation, copies).flatMap(({ ordinal }) => podAt(observation, ordinal) ?? []);
  return pods.filter(({ process, terminating }) => process.kind === "Waiting" && process.former && !terminating);
}

/**
 * Begins a failover in place, and records which volumes it has compared. The next most advanced of those stays as the old
 * copy. A pod without a running member promotes an earlier copy, which can be compared with no other. Only
 * `spec.ignoreSuccessor` promotes a member of a quorum. That has the writes of every voter that acknowledges no more.
 */
export function beginPromotion(observation: Observation, { name, ordinal, process }: Pod): Decision {
  const isOverride = !dependsOnPartner(observation) && hasQuorum(observation);
  const isFinal = (other: Pick<Member, "ordinal">): boolean => {
    const pod = podAt(observation, other.ordinal);
    // A member that does not report runs the promoted one's image, unless its pod is older.
    if (pod?.process.kind === "Running") return pod.process.holdsUntilJump === true;
    return process.kind === "Running" && process.holdsUntilJump === true && pod?.upToDate !== false;
  };
  const behind = runningMembers(observation).filter(
    (other) =>
      other.ordinal !== ordinal &&
      (!isOverride || isFinal(other)) &&
      process.kind === "Running" &&
      hasAllWritesOf(process, other.process) &&
      !hasOwnCorruptAlarm(other.process),
  );
  const staying = behind.filter((other) => claimAt(observation, other.ordinal)?.terminating === false);
  const kept = usableSurvivors(observation).find((other) => behind.includes(other)) ?? staying[0];
  const compared = [{ ordinal }, ...behind, ...(isOverride ? voters(observation).filter(isFinal) : [])].map(
    (other) => other.ordinal,
  );
  const oldCopyUID = claimAt(observation, kept?.ordinal)?.uid;
  const data =
    process.kind === "Running" ? `revision ${String(process.revision)} and the rest of its log` : "its kept copy";
  return act(
    {
      kind: "BeginReplacement",
      volumes: firstRows(observation, (claim) => ({
        verdict: compared.includes(claim.ordinal) ? "Compared" : "Unknown",
      })),
      promotion: { ordinal, ...(oldCopyUID !== undefined && { oldCopyUID }) },
      ...(isOverride && { isOverride }),
    },
    "Recovering",
    `promoting ${name} on its volume, with ${data}: stopping all pods first`,
    operationFor(observation, "Bootstrap", name),
  );
}

/**
 * Has the seed's pod build the new cluster beside its member's data. Returns undefined once that is ready for the permit,
 * or has had it. Until then nothing is lost, and the request can be withdrawn.
 */
export function prepareSeed(observation: Observation, pod: Pod): Decision | undefined {
  const { replacement } = observation;
  const { name, uid, ordinal, process } = pod;
  if (replacement?.source !== "Volume" || process.kind !== "Waiting") return undefined;
  const { promotion, memberId, former, volume } = process;
  if (promotion?.state === "Prepared" || (replacement.permit && volume === "Granted")) return undefined;
  const operation = seedingOperation(observation);
  const message = `${name} is building the new cluster beside its data`;
  if (promotion?.state === "Running") return wait("Recovering", message, RETRY_MS.memberProcess, operation);
  // A recovery promotes a kept copy, which belongs to an earlier cluster.
  const isExpected = replacement.cause === "Recovery" || former?.clusterId === replacement.wayBack?.clusterID;
  if (!promotion && memberId !== undefined && former && isExpected)
    return act(
      { kind: "PromoteVolume", pod: name, podUid: uid, memberId, clusterId: former.clusterId },
      "Recovering",
      message,
      operation,
    );
  const cause = promotion?.error ?? unhealthyPodMessage(observation, ordinal);
  const replace = volume === "Lost" ? `run ${deleteDiskCommand(observation, ordinal)}, ` : "";
  const retry = promotion ? `run "kubectl delete pod ${name}" to try again, or ` : replace;
  return blockPromotion(observation, name, cause, retry);
}

/** Reports a seed that refuses its data, or whose pod cannot run while the request can still be withdrawn. */
export function reportFailingSeed(observation: Observation): Decision | undefined {
  const { cluster, replacement } = observation;
  if (replacement?.source !== "Volume") return undefined;
  const ordinal = seedOrdinal(observation);
  const [name, pod] = [podName(cluster.name, ordinal), podAt(observation, ordinal)];
  const release = `to give that data up, run ${deleteDiskCommand(observation, ordinal)}, `;
  if (faultsOf(pod).refusesToStart) return blockPromotion(observation, name, "its data is damaged", release);
  if (replacement.permit || !failingPods(observation).includes(ordinal)) return undefined;
  if (pod?.isFirstCrash && !nodeProblem(observation, ordinal)) return undefined;
  return blockPromotion(observation, name, unhealthyPodMessage(observation, ordinal), "get its pod running, or ");
}

function blockPromotion(observation: Observation, name: string, cause: string, retry: string): Decision {
  const message = `${name} cannot be promoted (${cause}): ${retry}remove spec.recovery, and then name another member`;
  return wait("RecoveryBlocked", message, RETRY_MS.pod, seedingOperation(observation));
}
