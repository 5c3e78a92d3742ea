import { findCondition } from "../condition.ts";
import { isUnreadableReason } from "../jobs/job-error-code.ts";
import type { EtcdBackup } from "./etcd-backup.ts";

/**
 * What the backup of a member or of its volume has saved.
 *
 * - Whole: a verified snapshot has all of that data.
 * - Partial: a snapshot is verified, but its last writes may be missing or wrong.
 * - Empty, Unreadable: the backup has failed because of the volume.
 * - Failed: any other failure, such as the store's.
 */
export type SnapshotVerdict = "Pending" | "Whole" | "Partial" | "Empty" | "Unreadable" | "Failed";

/** Judges a backup for every procedure that gives up its source. Only Whole and Empty allow that. */
export function judgeSnapshot({ status }: EtcdBackup): SnapshotVerdict {
  // Outdated CRDs drop `raftIndex`, and `logTrouble` with it.
  if (status?.phase === "Verified")
    return status.logTrouble === undefined && status.raftIndex !== undefined ? "Whole" : "Partial";
  if (status?.phase !== "Failed") return "Pending";
  const reason = findCondition(status.conditions, "Failed")?.reason;
  return reason === "VolumeEmpty" ? "Empty" : isUnreadableReason(reason) ? "Unreadable" : "Failed";
}

/** Checks whether the store has taken the snapshot, whole or not. */
export function isStored(verdict: SnapshotVerdict): boolean {
  return verdict === "Whole" || verdict === "Partial";
}
