import { join } from "node:path";
import { shareWithGroup } from "../../../server/storage/disk/share-with-group.ts";
import { writeDurableFile } from "../../../server/storage/disk/durable-file.ts";
import { fetchedSnapshotPath, highestRevisionPath } from "../../types/backup/backup-layout.ts";
import { backupPrefix } from "../archive/catalog.ts";
import { archivePrefix, parseSegmentKey } from "../archive/segment-name.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import { listBackups, usableManifest } from "../operations/list-backups.ts";
import { StoreError, type ObjectStore } from "../store/object-store.ts";

/**
 * Returns the highest revision in the backups and archives of some clusters, each given as `namespace/name`. A restore must
 * work with credentials that can read only its snapshot, so what the store refuses is left out.
 */
export async function highestStoredRevision(
  store: ObjectStore,
  clusters: readonly string[],
  log: (line: string) => void,
): Promise<number> {
  const skipIfRefused = (error: unknown): void => {
    if (!(error instanceof StoreError) || error.fault !== "AccessDenied") throw error;
    log(`the store may have later revisions: ${error.message}`);
  };
  let highest = 0;
  for (const [namespace = "", cluster = ""] of clusters.map((name) => name.split("/"))) {
    const backups = await listBackups(store, backupPrefix({ namespace, cluster })).catch(skipIfRefused);
    for (const backup of backups ?? []) highest = Math.max(highest, usableManifest(backup)?.revision ?? 0);
    try {
      for await (const { key } of store.list(archivePrefix({ namespace, cluster })))
        highest = Math.max(highest, parseSegmentKey(key)?.span.last ?? 0);
    } catch (error) {
      skipIfRefused(error);
    }
  }
  return highest;
}

/** Leaves a revision beside a fetched snapshot, for the container that restores it and has no access to the store. */
export async function leaveHighestRevision(
  { disk }: JobDependencies,
  folder: string,
  key: string,
  revision: number,
): Promise<void> {
  const path = highestRevisionPath(fetchedSnapshotPath(key));
  await writeDurableFile(disk, join(folder, path), String(revision));
  await shareWithGroup(folder, path);
}

/** Reads the revision that `leaveHighestRevision` has left, or returns 0 if there is none. */
export async function readHighestRevision(fetched: ObjectStore, key: string): Promise<number> {
  const file = await fetched.head(highestRevisionPath(key));
  return file ? Number(new TextDecoder().decode(await fetched.read(file.key, 0, file.size))) : 0;
}
