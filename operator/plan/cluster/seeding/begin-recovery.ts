import { isStored } from "../../../types/backup/snapshot-verdict.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { areMembersResuming } from "../membership/quorum-lost.ts";
import { memberDamage } from "../member-damage.ts";
import { unhealthyPodMessage } from "../member-pod.ts";
import { stalledForMs } from "../member-progress.ts";
import type { Observation, Pod } from "../observation.ts";
import { mayHaveQuorum } from "../quorum.ts";
import { beginPromotion, promotableCopies, promotionObstacle } from "../partner/promote-volume.ts";
import type { Recovery } from "./replacement.ts";
import { type Survivor, majoritySurvives, runningMembers, survivors } from "../lifecycle/survivors.ts";
import { hasDiverged } from "../partner/site-members.ts";
import { hasOwnCorruptAlarm } from "../../../types/cluster/corrupt-alarm.ts";
import { firstRows, newestFirst } from "./replaced-volumes.ts";
import { type MemberData, giveUpAdvice, isGivenUp, membersToGiveUp, newerDataMessage } from "./newer-data.ts";
import { plannedStop } from "../planned-stop.ts";
import { seedingOperation } from "./seed.ts";

/** How long a starting member may make no progress. One that never received its data never finishes starting. */
const STARTING_LIMIT_MS = 120_000;

/**
 * Begins the recovery from a lost quorum that `spec.recovery` requests. The operator never starts one on its own, because
 * only an administrator can confirm that the other members are permanently lost.
 *
 * Every surviving member is backed up first. A request that names no store promotes one member on its volume instead.
 */
export function beginRecovery(observation: Observation): Decision | undefined {
  const { recovery, cluster } = observation;
  if (!recovery?.isCurrent || mayHaveQuorum(observation) || plannedStop(observation)) return undefined;
  if (cluster.desired === 0) return blocked(observation, "spec.replicas is 0");
  if (majoritySurvives(observation))
    return blocked(
      observation,
      "a majority of the members is running, and no data is lost if they can reach each other",
    );
  const isNamed = ({ name }: Pod): boolean => name === (recovery.member ?? name);
  const copy = promotableCopies(observation).find(isNamed);
  if (copy)
    return recovery.isInPlace
      ? beginPromotion(observation, copy)
      : blocked(observation, `${copy.name} can only be promoted on its volume: remove spec.recovery.storeRef`);
  const chosen = survivors(observation).find(isNamed);
  // A changed request rolls back first, and the members then need time to start.
  if (!chosen)
    return areMembersResuming(observation)
      ? undefined
      : blocked(observation, notSurvivorMessage(observation, recovery));
  const obstacle =
    (recovery.isInPlace ? promotionObstacle(observation, chosen) : recovery.imageProblem) ??
    unnamedCorruptMember(recovery, chosen) ??
    newerMember(observation, recovery, chosen);
  if (obstacle !== undefined) return blocked(observation, obstacle);
  if (recovery.isInPlace) return awaitStarting(observation) ?? beginPromotion(observation, chosen);
  return (
    backUpRunningMembers(observation, recovery, chosen) ??
    awaitStarting(observation) ??
    stopForRecovery(observation, recovery, chosen)
  );
}

/** Data that may be wrong becomes the source only if a person names it. Every intact survivor would rank before it. */
function unnamedCorruptMember({ member }: Recovery, { name, process }: Survivor): string | undefined {
  if (member !== undefined || !hasOwnCorruptAlarm(process)) return undefined;
  return `${name} has the CORRUPT alarm: get an intact member running or, to accept its data, set spec.recovery.member to ${name}`;
}

const dataOf = ({ name, process }: Survivor): MemberData => ({ name, revision: process.revision });

/** Describes a running member whose newer data a person has to decide on. */
function newerMember(observation: Observation, recovery: Recovery, chosen: Survivor): string | undefined {
  if (recovery.member === undefined && !recovery.isInPlace && hasDiverged(observation))
    return "the members may have two histories, whose logs cannot be compared: set spec.recovery.member";
  const open = membersToGiveUp(observation, recovery, chosen).filter(({ name }) => !isGivenUp(recovery, name));
  const doubtful = open.find(
    ({ ordinal, process }) => memberDamage(observation, ordinal) ?? hasOwnCorruptAlarm(process),
  );
  if (doubtful)
    return `${doubtful.name} has writes that ${chosen.name} lacks, but its data may be wrong: to continue without them, ${giveUpAdvice(recovery, open)}`;
  return newerDataMessage(recovery, open.map(dataOf), dataOf(chosen));
}

function notSurvivorMessage(observation: Observation, { member }: Recovery): string {
  if (member === undefined) return "no member is running";
  const pod = observation.pods.find(({ name }) => name === member);
  return `${member} is not a surviving member: ${pod ? unhealthyPodMessage(observation, pod.ordinal) : "the pod does not exist"}`;
}

/**
 * Backs up every running member. This includes learners, which may have writes that no surviving voter has. The backups
 * run one at a time, because a backup store on a volume may support only one Job at once. A damaged member
 * would refuse its snapshot, so unless it is the named one, only its volume is read later.
 */
function backUpRunningMembers(
  observation: Observation,
  { snapshots }: Recovery,
  chosen: Survivor,
): Decision | undefined {
  const inFlight = observation.recorded.operation;
  const retryAdvice = "increase spec.recovery.attempt to take new snapshots";
  for (const { name, ordinal, process } of runningMembers(observation)) {
    const isDamaged = memberDamage(observation, ordinal) !== undefined;
    if (isDamaged && name !== chosen.name) continue;
    const backup = snapshots.find((candidate) => candidate.ordinal === ordinal && !candidate.fromVolume);
    const message = `backing up ${name} before stopping any pod`;
    // The operation in progress keeps its phase, so that it continues if the quorum returns.
    if (!backup)
      return {
        ...act({ kind: "BackUpSurvivor", ordinal, purpose: "Recovery" }, "Recovering", message),
        ...(inFlight && { operation: inFlight }),
      };
    if (backup.state === "Pending")
      return wait("Recovering", `${message}; EtcdBackup ${backup.name}: ${backup.message}`, RETRY_MS.pod, inFlight);
    if (!isStored(backup.state)) {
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

/** A running member's backup has only the applied entries, so its volume needs one too, unless a backup covers its log. */
function stopForRecovery(
  observation: Observation,
  { snapshots }: Recovery,
  { name, ordinal, process }: Survivor,
): Decision {
  const volumes = firstRows(observation, ({ ordinal: own }) => {
    const { lastEntry } = runningMembers(observation).find((pod) => pod.ordinal === own)?.process ?? {};
    const covering = newestFirst(snapshots).find(
      (snapshot) =>
        snapshot.raftIndex >= (lastEntry?.index ?? Infinity) &&
        (memberDamage(observation, own) ? snapshot.raftTerm === lastEntry?.term : snapshot.ordinal === own),
    );
    return covering ? { verdict: "SavedWhole", backup: covering.name } : { verdict: "Unknown" };
  });
  const message = `rebuilding the cluster from revision ${String(process.revision)} of ${name} or later: stopping all pods first`;
  return act(
    { kind: "BeginReplacement", survivor: ordinal, volumes },
    "Recovering",
    message,
    seedingOperation(observation),
  );
}

function blocked({ recorded }: Observation, cause: string): Decision {
  return wait("RecoveryBlocked", `the recovery cannot start: ${cause}`, RETRY_MS.pod, recorded.operation);
}
