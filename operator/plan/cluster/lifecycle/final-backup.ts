import { compareLogs } from "../../../types/backup/snapshot-position.ts";
import { SNAPSHOT_JOB_DEADLINE_SECONDS } from "../../../types/jobs/job-deadline.ts";
import { claimName } from "../../../types/names.ts";
import { act, operationFor, RETRY_MS, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { isBackingOff } from "../refusal-backoff.ts";
import { podAt } from "../member-pod.ts";
import type { Claim, Deletion, DeletionBackup, Observation } from "../observation.ts";
import { majority } from "../quorum.ts";
import type { FinalBackup } from "../step.ts";
import { holdsEarlierCopy } from "../storage/kept-copies.ts";

/**
 * How long the deletion waits for pods to stop, for the API server to stop refusing a step, or for a backup to get its
 * Job.
 */
const START_LIMIT_MS = 600_000;
/** A backup's Job fails by itself if it stalls, so the deletion waits as long as the Job may run. */
const BACKUP_LIMIT_MS = SNAPSHOT_JOB_DEADLINE_SECONDS * 1000;
/**
 * Part of the API server's error for a terminating namespace. Such a namespace accepts no new objects, and its deletion
 * waits for the EtcdCluster to be removed.
 */
const NAMESPACE_TERMINATING_TEXT = "being terminated";

/** The progress of the final backup of a cluster that is being deleted. */
export type FinalBackupProgress =
  | { readonly kind: "InProgress"; readonly decision: Decision }
  | { readonly kind: "Done" }
  | { readonly kind: "Failed"; readonly cause: string };

/**
 * Plans the final backup of a cluster that is being deleted. The backup must hold every acknowledged write.
 *
 * The pods stop first, and the backup reads a volume. A running member would acknowledge more writes after its
 * snapshot, and a foreground deletion stops the members anyway.
 *
 * Every acknowledged write is in the logs of a majority. In any majority, the log with the highest last term and index
 * therefore holds all acknowledged writes (Raft thesis 3.6.1). To find that log, the operator first backs up the
 * volumes one at a time, because each backup reports its last term and index.
 */
export function finalBackup(observation: Observation, deletion: Deletion): FinalBackupProgress {
  const { recorded, replacement, statefulSet } = observation;
  if (deletion.finalBackup) return finishFinalBackup(observation, deletion, deletion.finalBackup);
  if (replacement) return failed("a restore or recovery was in progress");
  if (recorded.clusterId === undefined) return failed("the cluster has never run");
  if ((statefulSet?.replicas ?? 0) > 0) {
    const message = "stopping the members, so that the final backup holds every write";
    return attemptStep(observation, deletion, { kind: "ScaleStatefulSet", replicas: 0 }, message);
  }
  for (const backup of deletion.volumeBackups) {
    if (backup.state === "Failed") return failed(describeBackup(backup));
    if (backup.state === "Pending" || backup.state === "Blocked") return awaitBackup(observation, backup);
  }
  return chooseVolume(observation, deletion);
}

function chooseVolume(observation: Observation, deletion: Deletion): FinalBackupProgress {
  const { volumeBackups } = deletion;
  // The log of an earlier copy belongs to another cluster, so its term and index say nothing about this one's writes.
  const claims = observation.claims.filter(
    ({ isOwned, terminating, ordinal }) => isOwned && !terminating && !holdsEarlierCopy(observation, ordinal),
  );
  const best = volumeBackups.filter(({ state }) => state === "Whole").toSorted((a, b) => compareLogs(b, a))[0];
  if (best && coversEveryWrite(observation, claims, volumeBackups)) {
    if (best.ordinal === undefined) return failed(`EtcdBackup ${best.name} names no pod of this cluster`);
    return requestBackup(observation, deletion, { kind: "FinalBackup", ordinal: best.ordinal, purpose: "Final" });
  }
  const unread = claims.filter(({ ordinal }) => !volumeBackups.some((backup) => backup.ordinal === ordinal));
  const next = unread.find(({ ordinal }) => !podAt(observation, ordinal));
  if (next) {
    const isOnlyCopy = claims.length === 1 && (observation.recorded.voters ?? 1) === 1;
    const purpose = isOnlyCopy ? "Final" : "Compare";
    return requestBackup(observation, deletion, { kind: "FinalBackup", ordinal: next.ordinal, purpose });
  }
  const running = unread.flatMap(({ ordinal }) => podAt(observation, ordinal)?.name ?? []).join(", ");
  if (running !== "" && !hasStartLimitPassed(observation, deletion))
    return waiting(
      observation,
      `waiting for ${running} to stop; after 10 minutes, the deletion continues and keeps the PVCs`,
    );
  const problems = volumeBackups.filter(({ state }) => state !== "Whole").map(describeBackup);
  const stuck = running === "" ? [] : [`${running} did not stop`];
  return failed(["too few volumes are readable to cover every write", ...stuck, ...problems].join("; "));
}

/** Checks whether the volumes that were read overlap every possible quorum. */
function coversEveryWrite(
  { recorded }: Observation,
  claims: readonly Claim[],
  backups: readonly DeletionBackup[],
): boolean {
  const { voters = claims.length, learners = 0 } = recorded;
  const count = (expected: DeletionBackup["state"]): number => backups.filter(({ state }) => state === expected).length;
  // The status may not show the last removal of a voter yet.
  const toleratedUnknownVoters = majority(Math.max(1, voters - 1)) - 1;
  const isAllRead = count("Whole") + count("Empty") >= claims.length;
  // A learner may have replaced a voter that lost its disk, and may lack writes that the voter had acknowledged.
  const unknownVoters = isAllRead
    ? voters - count("Whole")
    : Math.max(voters, claims.length) - count("Whole") + learners;
  return unknownVoters <= toleratedUnknownVoters;
}

function finishFinalBackup(observation: Observation, deletion: Deletion, final: DeletionBackup): FinalBackupProgress {
  if (final.state === "Pending" || final.state === "Blocked") return awaitBackup(observation, final);
  if (final.state !== "Whole") return failed(describeBackup(final));
  const name = deletion.volumeBackups.find(({ terminating }) => !terminating)?.name;
  if (name === undefined || isBackingOff(observation, { kind: "DeleteBackup", name })) return { kind: "Done" };
  const message = `deleting EtcdBackup ${name}, which was only needed to compare the volumes`;
  return attemptStep(observation, deletion, { kind: "DeleteBackup", name }, message);
}

function awaitBackup(observation: Observation, backup: DeletionBackup): FinalBackupProgress {
  const limitMs = backup.state === "Blocked" ? START_LIMIT_MS : backup.hasProgress ? Infinity : BACKUP_LIMIT_MS;
  const shouldGiveUp =
    observation.nowMs - backup.createdMs >= limitMs || backup.message.includes(NAMESPACE_TERMINATING_TEXT);
  return shouldGiveUp ? failed(describeBackup(backup)) : waiting(observation, `waiting for ${describeBackup(backup)}`);
}

function requestBackup(observation: Observation, deletion: Deletion, step: FinalBackup): FinalBackupProgress {
  const claim = claimName(observation.cluster.name, step.ordinal);
  const message =
    step.purpose === "Final"
      ? `taking the final backup from ${claim}, which holds every acknowledged write`
      : `backing up ${claim} to find the volume with the newest writes`;
  return attemptStep(observation, deletion, step, message);
}

/**
 * Plans the step, or fails the final backup if the API server still refuses the step after the time limit or because
 * the namespace is terminating. A refused DeleteBackup step never fails the final backup.
 */
function attemptStep(
  observation: Observation,
  deletion: Deletion,
  step: Parameters<typeof act>[0],
  message: string,
): FinalBackupProgress {
  const refusal = observation.refusals.find(({ key }) => key === step.kind)?.message;
  const isPermanent =
    refusal !== undefined &&
    (hasStartLimitPassed(observation, deletion) || refusal.includes(NAMESPACE_TERMINATING_TEXT));
  if (isPermanent && step.kind !== "DeleteBackup") return failed(refusal);
  const deleting = operationFor(observation, "Delete", observation.cluster.name);
  return { kind: "InProgress", decision: act(step, "FinalBackup", message, deleting) };
}

function waiting(observation: Observation, message: string): FinalBackupProgress {
  const deleting = operationFor(observation, "Delete", observation.cluster.name);
  return { kind: "InProgress", decision: wait("FinalBackup", message, RETRY_MS.pod, deleting) };
}

function hasStartLimitPassed({ nowMs }: Observation, { startedMs }: Deletion): boolean {
  return nowMs - startedMs >= START_LIMIT_MS;
}

function failed(cause: string): FinalBackupProgress {
  return { kind: "Failed", cause };
}

function describeBackup({ name, message }: DeletionBackup): string {
  return `EtcdBackup ${name}: ${message}`;
}
