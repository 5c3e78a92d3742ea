import { findCondition, setCondition, timestamp, type Condition, type ConditionUpdate } from "../../types/condition.ts";
import type { EtcdRestore, EtcdRestoreStatus, RestoreConditionType } from "../../types/restore/etcd-restore.ts";
import { START_DELAY_REASONS, type JobProblem } from "../backup/job-outcome.ts";
import { truncateMessage, waitingSince } from "../backup/status-message.ts";
import type { RestoreProgress, RestoreStep } from "./restore-progress.ts";
import type { RestoreSnapshot } from "./restore-source.ts";
import { withProgress } from "../../types/jobs/job-progress.ts";

/** Builds the first status of a new EtcdRestore. */
export function startedStatus(restore: EtcdRestore, nowMs: number): EtcdRestoreStatus {
  const progress = { phase: "Validating", reason: "Validating", message: "validating the source" } as const;
  return { ...progressStatus(restore, progress, nowMs), startedAt: timestamp(nowMs) };
}

/** Builds the status of a restore whose snapshot has been resolved. */
export function resolvedStatus(restore: EtcdRestore, snapshot: RestoreSnapshot, nowMs: number): EtcdRestoreStatus {
  const { clusterName, inPlace } = restore.spec;
  const message = `${inPlace ? "restoring" : "creating"} EtcdCluster ${clusterName} from ${snapshot.key}`;
  return { ...progressStatus(restore, { phase: "Validating", reason: "Validating", message }, nowMs), snapshot };
}

/** Builds the status of a restore that is in progress. */
export function progressStatus(
  restore: EtcdRestore,
  { phase, reason, message, clusterUid, restoredRevision, hasStartTime, progress }: RestoreProgress,
  nowMs: number,
): EtcdRestoreStatus {
  const waitMessage =
    hasStartTime || progress ? truncateMessage(message) : waitingSince(restore.status?.message, message, nowMs);
  return withConditions(
    restore,
    {
      phase,
      message: withProgress(waitMessage, progress),
      ...(progress && { progress }),
      ...(clusterUid !== undefined && { clusterUID: clusterUid }),
      ...(restoredRevision !== undefined && { restoredRevision }),
    },
    [
      { type: "Complete", status: "False", reason, message: waitMessage },
      { type: "Failed", status: "False", reason: "NotFailed", message: "the restore has not failed" },
      ...(phase === "Fetching" ? retryingCondition(restore, { reason, message: waitMessage }) : []),
    ],
    nowMs,
  );
}

/**
 * Builds the Retrying condition, which records when a problem began. The condition persists when a failed Job is
 * replaced. If the problem only delayed the pod's start, the condition is dropped once the delay is over.
 */
function retryingCondition({ status }: EtcdRestore, current: JobProblem): readonly ConditionUpdate<"Retrying">[] {
  const previous = findCondition(status?.conditions, "Retrying");
  const { reason, message } = previous && !START_DELAY_REASONS.has(previous.reason) ? previous : current;
  return reason === "Fetching" ? [] : [{ type: "Retrying", status: "True", reason, message }];
}

/** Builds the status of a restore that has completed. */
export function completedStatus(
  restore: EtcdRestore,
  {
    clusterUid,
    restoredRevision,
    note,
    replacedData,
  }: Omit<Extract<RestoreStep, { readonly kind: "Complete" }>, "kind">,
  nowMs: number,
): EtcdRestoreStatus {
  const revision = restoredRevision === undefined ? "" : ` with revision ${String(restoredRevision)}`;
  const message = `EtcdCluster ${restore.spec.clusterName} is available${revision}${note === undefined ? "" : `. ${note}`}`;
  return withConditions(
    restore,
    {
      phase: "Completed",
      message,
      completedAt: timestamp(nowMs),
      ...(replacedData && { replacedData }),
      clusterUID: clusterUid,
      ...(restoredRevision !== undefined && { restoredRevision }),
    },
    [
      { type: "Complete", status: "True", reason: "RestoreCompleted", message },
      { type: "Failed", status: "False", reason: "NotFailed", message },
    ],
    nowMs,
  );
}

/**
 * Builds the status of a restore that is skipped because one with the same name has already completed on this data. It
 * counts as complete, so that GitOps tools report it as healthy.
 */
export function skippedStatus(restore: EtcdRestore, nowMs: number): EtcdRestoreStatus {
  const message =
    `an EtcdRestore ${restore.metadata.name} has already completed on the data of EtcdCluster ${restore.spec.clusterName}, ` +
    "so nothing was done. To restore again, create an EtcdRestore with another name";
  return withConditions(
    restore,
    { phase: "Completed", message },
    [
      { type: "Complete", status: "True", reason: "AlreadyRestored", message },
      { type: "Failed", status: "False", reason: "NotFailed", message },
    ],
    nowMs,
  );
}

/** Builds the status of a restore that has failed permanently. */
export function failedRestoreStatus(
  restore: EtcdRestore,
  { reason, message: fullMessage }: JobProblem,
  nowMs: number,
): EtcdRestoreStatus {
  const message = truncateMessage(fullMessage);
  return withConditions(
    restore,
    { phase: "Failed", message },
    [
      { type: "Complete", status: "False", reason: "RestoreFailed", message },
      { type: "Failed", status: "True", reason, message },
    ],
    nowMs,
  );
}

function withConditions(
  { metadata: { generation = 0 }, status }: EtcdRestore,
  fields: EtcdRestoreStatus,
  updates: readonly ConditionUpdate<RestoreConditionType | "Retrying">[],
  nowMs: number,
): EtcdRestoreStatus {
  const conditions = updates.reduce<readonly Condition[]>(
    (existing, update) => setCondition(existing, update, generation, nowMs),
    (status?.conditions ?? []).filter(
      ({ type }) => type !== "Retrying" || updates.some((update) => update.type === type),
    ),
  );
  const { progress: _outdated, ...kept } = status ?? {};
  return { ...kept, ...fields, observedGeneration: generation, conditions };
}
