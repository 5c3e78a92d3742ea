import {
  manifestKey,
  parseSnapshotKey,
  siblingSnapshotKey,
  type BackupLocation,
} from "../../types/backup/backup-layout.ts";
import type { Manifest } from "../../types/backup/manifest.ts";
import { isObjectError, toJobError, JobError } from "../job/job-error.ts";
import type { ListedObject, ObjectStore } from "../store/object-store.ts";
import { readStoredManifest } from "./stored-manifest.ts";

/** The folder of one backup. It has a snapshot, a manifest or both. */
export interface ListedBackup {
  /** The key of its snapshot. */
  readonly key: string;
  readonly location: BackupLocation;
  readonly snapshot: ListedObject | undefined;
  /** The manifest's object in the store. Undefined while the backup is being taken, and after a failed attempt. */
  readonly manifestFile: ListedObject | undefined;
  /** The manifest, or the error that prevented reading it. */
  readonly content: Manifest | JobError | undefined;
}

/**
 * Lists the backups below a prefix. It reads each manifest, unless `knownBackups` has the backup and its manifest file
 * is unchanged.
 */
export async function listBackups(
  store: ObjectStore,
  prefix: string,
  knownBackups: readonly ListedBackup[] = [],
): Promise<readonly ListedBackup[]> {
  const objects = new Map<string, ListedObject>();
  for await (const object of store.list(prefix)) objects.set(object.key, object);
  const knownByKey = new Map(knownBackups.map((backup) => [backup.key, backup]));
  const backups: ListedBackup[] = [];
  for (const key of new Set([...objects.keys()].map(siblingSnapshotKey))) {
    const [location, snapshot, manifestFile] = [parseSnapshotKey(key), objects.get(key), objects.get(manifestKey(key))];
    if (!location || (!snapshot && !manifestFile)) continue;
    const previous = knownByKey.get(key);
    const isUnchanged = JSON.stringify(previous?.manifestFile) === JSON.stringify(manifestFile);
    const content = isUnchanged ? previous?.content : await readManifestOrError(store, key);
    backups.push({ key, location, snapshot, manifestFile, content });
  }
  return backups;
}

/** Returns a backup's manifest if the snapshot exists and the manifest is readable. */
export function usableManifest({ snapshot, content }: ListedBackup): Manifest | undefined {
  return snapshot && !(content instanceof JobError) ? content : undefined;
}

/** Returns the reason why `usableManifest` returns undefined for a backup. */
export function skipCause({ key, content }: ListedBackup): string {
  if (content instanceof JobError) return content.message;
  return content ? `${key} is missing` : `${key} has no manifest`;
}

async function readManifestOrError(store: ObjectStore, key: string): Promise<ListedBackup["content"]> {
  try {
    return await readStoredManifest(store, key);
  } catch (error) {
    const failure = toJobError(error);
    if (isObjectError(failure)) return failure;
    throw error;
  }
}
