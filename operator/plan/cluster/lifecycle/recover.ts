import { claimName } from "../../../types/names.ts";
import { volumesNeedingBackup } from "./back-up-volumes.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import { bootstrapOperation } from "./bootstrap-operation.ts";
import type { Decision } from "../decision.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, unhealthyPodMessage } from "../member-pod.ts";
import { stalledForMs } from "../member-progress.ts";
import type { Observation, Recovery } from "../observation.ts";
import { mayHaveQuorum } from "../quorum.ts";
import { type Survivor, isAhead, majoritySurvives, runningMembers, survivors } from "./survivors.ts";
import { beginPromotion, promotableCopies, promotionObstacle } from "../partner/promote-volume.ts";
import { keptSeedVolume } from "../storage/volume-deletion.ts";

/** How long a starting member may make no progress. One that never received its data never finishes starting. */
const STARTING_LIMIT_MS = 120_000;

/**
 * Plans the recovery from a lost quorum, which rebuilds the cluster from the member that `spec.recovery` names. The
 * recovery overrides `decision` only if that decision is to wait for a quorum. The operator never starts a recovery on
 * its own, because only an administrator can confirm that the other members are permanently lost.
 *
 * Every surviving member is backed up first. Then `replaceData` stops all pods, backs up the volumes that may hold more
 * than those backups, and restores the named member's newest backup in place. A standby whose request names no store
 * promotes that member on its volume instead.
 */
export function recover(observation: Observation, decision: Decision): Decision {
  const { recovery, cluster } = observation;
  const isStuck =
    decision.step.kind === "Wait" &&
    ["QuorumLost", "Resuming", "PartnerUnreachable", "PartnerDiverged"].includes(decision.reason);
  if (recovery?.isCurrent !== true || !isStuck || mayHaveQuorum(observation)) return decision;
  if (cluster.desired === 0) return blocked(observation, "spec.replicas is 0");
  if (majoritySurvives(observation))
    return blocked(
      observation,
      "a majority of the members is running, and no data is lost if they can reach each other",
    );
  const copy = promotableCopies(observation).find(({ name }) => name === recovery.member);
  if (copy)
    return recovery.isInPlace
      ? beginPromotion(observation, copy)
      : blocked(observation, `${copy.name} can only be promoted on its volume: remove spec.recovery.storeRef`);
  const chosen = survivors(observation).find(({ name }) => name === recovery.member);
  if (!chosen) return blocked(observation, notSurvivorMessage(observation, recovery));
  if (recovery.isInPlace) return failOverInPlace(observation, chosen);
  if (recovery.imageProblem !== undefined) return blocked(observation, recovery.imageProblem);
  const [overwritten] = keptSeedVolume(observation);
  if (overwritten !== undefined) return blocked(observation, overwritten);
  return (
    blockOnNewerDamaged(observation, chosen) ??
    backUpRunningMembers(observation, recovery) ??
    awaitStarting(observation) ??
    beginRecovery(observation, chosen)
  );
}

function failOverInPlace(observation: Observation, chosen: Survivor): Decision {
  const obstacle = promotionObstacle(observation, chosen);
  if (obstacle !== undefined) return blocked(observation, obstacle);
  return blockOnNewerDamaged(observation, chosen) ?? awaitStarting(observation) ?? beginPromotion(observation, chosen);
}

/** No backup can read a damaged member, so only the user may give up the writes that it alone has. */
function blockOnNewerDamaged(observation: Observation, chosen: Survivor): Decision | undefined {
  const newer = runningMembers(observation).find(
    ({ ordinal, process }) =>
      isAhead(process, chosen.process) &&
      memberDamage(observation, ordinal) !== undefined &&
      claimAt(observation, ordinal)?.terminating === false,
  );
  if (!newer) return undefined;
  const command = `kubectl delete pvc ${claimName(observation.cluster.name, newer.ordinal)} --wait=false`;
  const problem = `${newer.name} has writes that ${chosen.name} lacks, and its damage prevents a backup`;
  return blocked(observation, `${problem}: keep a copy of its volume for a salvage, and then run "${command}"`);
}

function notSurvivorMessage(observation: Observation, { member }: Recovery): string {
  const pod = observation.pods.find(({ name }) => name === member);
  return `${member} is not a surviving member: ${pod ? unhealthyPodMessage(observation, pod.ordinal) : "the pod does not exist"}`;
}

/**
 * Backs up every running member. This includes learners, which may have writes that no surviving voter has. The backups
 * run one at a time, because a backup store on a volume may support only one Job at once. A damaged member
 * would refuse its snapshot, so unless it is the named one, only its volume is read later.
 */
function backUpRunningMembers(observation: Observation, { backups, member }: Recovery): Decision | undefined {
  const inFlight = observation.recorded.operation;
  const retryAdvice = "increase spec.recovery.attempt to take new snapshots";
  for (const { name, ordinal, process } of runningMembers(observation)) {
    const isDamaged = memberDamage(observation, ordinal) !== undefined;
    if (isDamaged && name !== member) continue;
    const backup = backups.find((candidate) => candidate.ordinal === ordinal);
    const message = `backing up ${name} before stopping any pod`;
    // The operation in progress keeps its phase, so that it continues if the quorum returns.
    if (!backup)
      return {
        ...act({ kind: "BackUpSurvivor", ordinal }, "Recovering", message),
        ...(inFlight && { operation: inFlight }),
      };
    if (backup.state === "Pending")
      return wait("Recovering", `${message}; EtcdBackup ${backup.name}: ${backup.message}`, RETRY_MS.pod, inFlight);
    if (backup.state !== "Verified") {
      const advice = isDamaged ? `${name} has damaged data: name an intact member, or salvage its volume` : retryAdvice;
      return blocked(observation, `EtcdBackup ${backup.name} failed (${backup.message}); ${advice}`);
    }
    // This happens if the quorum returned briefly between two observations.
    if (backup.revision < process.revision)
      return blocked(observation, `${name} has accepted writes since EtcdBackup ${backup.name}; ${retryAdvice}`);
  }
  return undefined;
}

/** Waits for a member that has just restarted. It may have the newest data, or complete the quorum. */
function awaitStarting(observation: Observation): Decision | undefined {
  const { pods, recorded } = observation;
  const starting = pods.find((pod) => {
    if (pod.process.kind !== "Starting") return false;
    const since = recorded.members?.find(
      (memberStatus) => memberStatus.name === pod.name && memberStatus.phase === "Waiting",
    )?.lastTransitionTime;
    return since === undefined || stalledForMs(observation, Date.parse(since), [pod]) < STARTING_LIMIT_MS;
  });
  if (!starting) return undefined;
  const message = `${starting.name} is starting and may have data: the recovery waits for it, unless it makes no progress for two minutes`;
  return wait("Recovering", message, RETRY_MS.memberProcess, recorded.operation);
}

function beginRecovery(observation: Observation, { name, ordinal, process }: Survivor): Decision {
  const message = `rebuilding the cluster from revision ${String(process.revision)} of ${name} and the rest of its log: stopping all pods first`;
  const volumes = volumesNeedingBackup(observation);
  const step = { kind: "BeginReplacement", survivor: ordinal, ...(volumes.length > 0 && { volumes }) } as const;
  return act(step, "Recovering", message, bootstrapOperation(observation));
}

function blocked({ recorded }: Observation, cause: string): Decision {
  return wait("RecoveryBlocked", `the recovery cannot start: ${cause}`, RETRY_MS.pod, recorded.operation);
}
