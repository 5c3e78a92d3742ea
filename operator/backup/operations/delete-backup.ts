import { manifestKey } from "../../types/backup/backup-layout.ts";
import type { ObjectStore } from "../store/object-store.ts";

/**
 * Deletes a stored backup, and does nothing if it does not exist. The manifest is deleted first, because a snapshot
 * without one does not count as a backup. If the Job is interrupted between the two deletions, the next attempt removes
 * the snapshot.
 */
export async function deleteBackup(store: ObjectStore, key: string): Promise<void> {
  await store.delete(manifestKey(key));
  await store.delete(key);
}
