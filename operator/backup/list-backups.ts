import { manifestKey, placeOfSnapshotKey, snapshotBeside, type BackupPlace } from "../types/backup-layout.ts";
import type { Manifest } from "../types/manifest.ts";
import { isAboutObject, jobErrorOf, JobError } from "./job-error.ts";
import type { ListedObject, ObjectStore } from "./object-store.ts";
import { storedManifest } from "./stored-manifest.ts";

/** The folder of one backup. It has a snapshot, a manifest or both. */
export interface ListedBackup {
  /** The key of its snapshot. */
  readonly key: string;
  readonly place: BackupPlace;
  readonly snapshot: ListedObject | undefined;
  /** Undefined while the backup is being taken, and after a failed attempt. */
  readonly manifestFile: ListedObject | undefined;
  /** The manifest, or why it cannot be read. */
  readonly content: Manifest | JobError | undefined;
}

/** Lists the backups below a prefix, and reads each manifest unless `known` has it unchanged. */
export async function listBackups(
  store: ObjectStore,
  prefix: string,
  known: readonly ListedBackup[] = [],
): Promise<readonly ListedBackup[]> {
  const objects = new Map<string, ListedObject>();
  for await (const object of store.list(prefix)) objects.set(object.key, object);
  const earlier = new Map(known.map((backup) => [backup.key, backup]));
  const backups: ListedBackup[] = [];
  for (const key of new Set([...objects.keys()].map(snapshotBeside))) {
    const [place, snapshot, manifestFile] = [placeOfSnapshotKey(key), objects.get(key), objects.get(manifestKey(key))];
    if (!place || (!snapshot && !manifestFile)) continue;
    const before = earlier.get(key);
    const isUnchanged = JSON.stringify(before?.manifestFile) === JSON.stringify(manifestFile);
    const content = isUnchanged ? before?.content : await contentOf(store, key);
    backups.push({ key, place, snapshot, manifestFile, content });
  }
  return backups;
}

/** The manifest of a backup that has both of its files. */
export function manifestOf({ snapshot, content }: ListedBackup): Manifest | undefined {
  return snapshot && !(content instanceof JobError) ? content : undefined;
}

/** Why `manifestOf` has no result. */
export function skipCause({ key, content }: ListedBackup): string {
  if (content instanceof JobError) return content.message;
  return content ? `${key} is missing` : `${key} has no manifest`;
}

async function contentOf(store: ObjectStore, key: string): Promise<ListedBackup["content"]> {
  try {
    return await storedManifest(store, key);
  } catch (error) {
    const failure = jobErrorOf(error);
    if (isAboutObject(failure)) return failure;
    throw error;
  }
}
