import { compareSnapshots } from "../../../types/backup/snapshot-position.ts";
import type { Claim, Observation, SeedRestore } from "../observation.ts";
import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import type { Decision } from "../decision.ts";
import { MAX_REPLICAS } from "../../../types/cluster/etcd-cluster-spec.ts";
import type { MemberSnapshot, Replacement } from "./replacement.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import { canRollBack } from "../../../types/cluster/seeding-schema.ts";
import { firstOrdinalWithout } from "../../../types/cluster/ordinal-limit.ts";
import { MAY_GO } from "../../../types/cluster/volume-verdict.ts";
import { claimName, podName } from "../../../types/names.ts";
import { claimsWithRole, volumeRole } from "../storage/volume-role.ts";
import { newestFirst, rowVerdict, volumeSnapshot } from "./replaced-volumes.ts";
import { deleteDiskCommand } from "../volume-problem.ts";
import { giveUpAdvice, isGivenUp, newerDataMessage } from "./newer-data.ts";
import { removeFinishedJob } from "./restore-seed-volume.ts";
import { seedingOperation } from "./seed.ts";

/**
 * Backs up the volumes that must be read while no member serves, and then chooses the seed's volume and its data. A restore
 * reads only the volume that it overwrites. A recovery reads all that may be newer than its source.
 */
export function preserveVolumes(
  observation: Observation,
  replacement: Replacement,
  seedRestore: SeedRestore,
): Decision {
  // An earlier restore's Job may still write to a volume.
  if (seedRestore.job.kind !== "Missing") return removeFinishedJob(observation, seedRestore);
  const taking = takeFormerClaim(observation);
  if (taking) return taking;
  const ordinal = overwritableOrdinal(observation, replacement);
  for (const claim of claimsWithRole(observation, "Former")) {
    if (replacement.cause === "Restore" && claim.ordinal > ordinal) break;
    const decision = backUpVolume(observation, replacement, claim) ?? awaitFailure(observation, replacement, claim);
    if (decision) return decision;
  }
  if (ordinal < MAX_REPLICAS) return chooseSource(observation, replacement, ordinal);
  const message = `every volume may hold the last copy of writes: to release one, run ${deleteDiskCommand(observation, 0)}`;
  return wait("RestoreBlocked", message, RETRY_MS.pod, seedingOperation(observation));
}

/** Takes the claim of a pod that an adoption never reached. Its data is the cluster's, and is replaced with the rest. */
export function takeFormerClaim(observation: Observation): Decision | undefined {
  const [claim] = claimsWithRole(observation, "AwaitingAdoption");
  if (!claim) return undefined;
  const { ordinal, uid } = claim;
  const message = `adopting PVC ${claimName(observation.cluster.name, ordinal)}`;
  return act({ kind: "TakeClaim", ordinal, uid }, "Adopting", message, seedingOperation(observation));
}

/** Requests the snapshot of a volume that needs one, and waits until it is verified or has failed. */
export function backUpVolume(observation: Observation, replacement: Replacement, claim: Claim): Decision | undefined {
  if (replacement.source === "Volume" || rowVerdict(observation, claim) !== "Unknown") return undefined;
  const { ordinal, node } = claim;
  const name = claimName(observation.cluster.name, ordinal);
  const [reason, operation] = [progressReason(replacement), seedingOperation(observation)];
  const message = `backing up ${name} before its data is replaced`;
  const snapshot = volumeSnapshot(replacement, ordinal);
  if (!snapshot) return act({ kind: "BackUpSurvivor", ordinal, purpose: "Replacement" }, reason, message, operation);
  if (snapshot.state !== "Pending") return undefined;
  const advice = `if that disk${node ? ` on the node ${node.name}` : ""} is lost, run "kubectl delete pvc ${name} --wait=false"`;
  return wait(
    reason,
    `${message}; ${advice}. EtcdBackup ${snapshot.name}: ${snapshot.message}`,
    RETRY_MS.pod,
    operation,
  );
}

/** Returns the reason with which a replacement reports its work on the former volumes. */
export function progressReason({ cause }: Replacement): ClusterReason {
  return cause === "Restore" ? "RestoringVolume" : "Recovering";
}

/** Returns the first ordinal whose volume is dispensable, or may still become so. */
function overwritableOrdinal(observation: Observation, replacement: Replacement): number {
  const mayGo = (claim: Claim): boolean => {
    const role = volumeRole(observation, claim);
    const isUnread =
      role === "Former" && (volumeSnapshot(replacement, claim.ordinal)?.state ?? "Pending") === "Pending";
    return claim.terminating || isUnread || (role !== "Kept" && MAY_GO[rowVerdict(observation, claim)]);
  };
  return firstOrdinalWithout(observation.claims.filter((claim) => !mayGo(claim)).map(({ ordinal }) => ordinal));
}

/**
 * Stops at a volume that may be intact, but whose snapshot the store has failed. A restore still has a cluster to return to,
 * so its EtcdRestore fails. A recovery may be about to pass over the newest data, so a person decides.
 */
function awaitFailure(observation: Observation, replacement: Replacement, { ordinal }: Claim): Decision | undefined {
  const snapshot = volumeSnapshot(replacement, ordinal);
  if (snapshot?.state !== "Failed" || !canRollBack(replacement)) return undefined;
  const failure = `EtcdBackup ${snapshot.name} failed: ${snapshot.message}`;
  const operation = seedingOperation(observation);
  if (replacement.cause === "Restore")
    return wait("RestoringVolume", `the restore is about to roll back, because ${failure}`, RETRY_MS.pod, operation);
  const pod = podName(observation.cluster.name, ordinal);
  if (isGivenUp(observation.recovery, pod)) return undefined;
  const insist = `to continue without that data and keep its volume, ${giveUpAdvice(observation.recovery, [{ name: pod }])}`;
  const message = `${pod} may have the newest data, but has no backup: remove the cause, and increase spec.recovery.attempt; ${insist}. ${failure}`;
  return wait("RecoveryBlocked", message, RETRY_MS.pod, operation);
}

/** Lets the newest data win in a recovery, unless a person has seen it and insists on another member. */
function chooseSource(observation: Observation, replacement: Replacement, ordinal: number): Decision {
  const { cluster, recovery } = observation;
  const choose = (snapshot: MemberSnapshot | undefined): Decision => {
    const data = snapshot
      ? `revision ${String(snapshot.revision)} of ${podName(cluster.name, snapshot.ordinal)}`
      : "the snapshot";
    const step = { kind: "ChooseSource", ordinal, ...(snapshot && { backup: snapshot.name }) } as const;
    const message = `restoring ${data} to ${claimName(cluster.name, ordinal)}`;
    return act(step, progressReason(replacement), message, seedingOperation(observation));
  };
  if (replacement.cause === "Restore") return choose(undefined);
  const survivor = replacement.snapshots.find(({ isSource }) => isSource)?.ordinal;
  const sources = newestFirst(replacement.snapshots, recovery?.member === undefined ? undefined : survivor);
  const [newest, own] = [sources[0], sources.find((snapshot) => snapshot.ordinal === survivor)];
  if (!newest || !own || compareSnapshots(newest, own) <= 0) return choose(own);
  if (recovery?.member === undefined) return choose(newest);
  const newer = sources
    .filter((snapshot) => compareSnapshots(snapshot, own) > 0)
    .map((snapshot) => ({ name: podName(cluster.name, snapshot.ordinal), revision: snapshot.revision }));
  const message = newerDataMessage(recovery, newer, { name: recovery.member, revision: own.revision });
  return message === undefined
    ? choose(own)
    : wait("RecoveryBlocked", message, RETRY_MS.pod, seedingOperation(observation));
}
