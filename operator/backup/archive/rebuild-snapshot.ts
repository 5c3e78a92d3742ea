import { join } from "node:path";
import { BboltReader } from "../../../server/storage/snapshot/bbolt-reader.ts";
import { ChangedKeys } from "../../../server/storage/snapshot/changed-keys.ts";
import type { ArchiveTarget } from "../../types/backup/archive-schema.ts";
import { ARCHIVE_ENDPOINT, type Manifest } from "../../types/backup/manifest.ts";
import { fetchDecoded } from "../snapshot/fetch-stored-snapshot.ts";
import { JobError } from "../job/job-error.ts";
import { requireFreeSpace } from "../job/require-free-space.ts";
import { readSnapshotSummary } from "../snapshot/snapshot-summary.ts";
import { spoolDatabase, type SpooledFile } from "../snapshot/spool.ts";
import type { FetchedSnapshot } from "../snapshot/volume-snapshot.ts";
import { predecessors } from "../../types/backup/predecessors.ts";
import { soleDescendant, storedClusters } from "../operations/descent.ts";
import { listBackups } from "../operations/list-backups.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { backupPrefix, readCatalogs, type Catalog } from "./catalog.ts";
import { mergedDatabase } from "./merged-database.ts";
import { NewerRows } from "./newer-rows.ts";
import { describeUnreadableFiles } from "./not-covered.ts";
import { resolveTarget, type RestorePoint } from "./resolve-target.ts";
import type { ArchivedCluster } from "./segment-name.ts";
import type { SegmentStore } from "./segment-store.ts";
import { retryWithoutUnreadable, withUnreadableFileErrors } from "./unreadable-files.ts";
import { databaseBytes } from "../../types/backup/snapshot-sizes.ts";

/**
 * Builds the snapshot for a target time or revision. It starts from the newest suitable backup, and applies the changes
 * that the archive's files (segments) recorded after that backup.
 */
export async function rebuildSnapshot(
  segmentStore: SegmentStore,
  cluster: ArchivedCluster,
  target: ArchiveTarget,
  workFolder: string,
): Promise<FetchedSnapshot> {
  return retryWithoutUnreadable(await findCatalogs(segmentStore, cluster, target), async (catalogs) =>
    rebuild(segmentStore, await resolveTarget(segmentStore, catalogs, target), target, workFolder),
  );
}

async function rebuild(
  segmentStore: SegmentStore,
  { base, ...point }: RestorePoint & { readonly base: Manifest },
  target: ArchiveTarget,
  workFolder: string,
): Promise<FetchedSnapshot> {
  const { disk, log, now, beginStep } = segmentStore.dependencies;
  const startedAt = now();
  log(`rebuilding revision ${String(point.revision)} from ${base.key}, which has revision ${String(base.revision)}`);
  await requireFreeSpace(
    segmentStore.dependencies,
    workFolder,
    2 * databaseBytes(base),
    "for the backup and the rebuilt snapshot",
  );
  const [basePath, rowsPath] = [join(workFolder, "base.db"), join(workFolder, "rows")];
  try {
    const { spooled, authRevision } = await mergeBackupAndArchive(segmentStore, point, base, {
      basePath,
      rowsPath,
      workFolder,
    });
    beginStep?.("Checking");
    const summary = await readSnapshotSummary(spooled.file);
    const { memberID: memberId, clusterID: clusterId, clusterUID: clusterUid, serverVersion, etcdVersion } = base;
    const authNote = describeAuthChanges(
      base,
      target,
      Math.max(authRevision, point.authRevision ?? 0) > summary.authRevision,
    );
    const timeNote =
      point.markTimeMs === undefined ? "" : `, as the cluster was at ${new Date(point.markTimeMs).toISOString()}`;
    const note = `It was rebuilt from the backup ${base.backupName} and the archive${timeNote}${authNote}${describeUnreadableFiles([point.catalog])}`;
    const source = { endpoint: ARCHIVE_ENDPOINT, memberId, clusterId, clusterUid, serverVersion, etcdVersion, note };
    return { source, startedAt, spooled, summary };
  } finally {
    await Promise.all([disk.remove(basePath), disk.remove(rowsPath)]);
  }
}

function describeAuthChanges({ startedAt }: Manifest, { time = "" }: ArchiveTarget, hasAuthChanged: boolean): string {
  if (Date.parse(startedAt) > Date.parse(time))
    return ". That backup was taken after the target, and the snapshot has its users and roles";
  return hasAuthChanged ? ". Users or roles changed after that backup, and the snapshot has the earlier ones" : "";
}

async function findCatalogs(
  { store }: SegmentStore,
  archivedCluster: ArchivedCluster,
  target: ArchiveTarget,
): Promise<readonly Catalog[]> {
  const { namespace = archivedCluster.namespace, clusterUID: clusterUid, clusterID } = target;
  const allCatalogs = await readCatalogs(store, { namespace, cluster: archivedCluster.cluster, clusterUid });
  const catalogs = allCatalogs.filter(({ timeline }) => timeline.clusterId === (clusterID ?? timeline.clusterId));
  const isNewest = (target.time ?? target.revision ?? clusterUid ?? clusterID) === undefined;
  if (catalogs.length > 0)
    return isNewest ? withoutPredecessors(store, { namespace, cluster: archivedCluster.cluster }, catalogs) : catalogs;
  const advice = "check the store and spec.fromArchive, and that an EtcdBackupSchedule had spec.archive";
  throw new JobError(
    "BackupNotFound",
    `${store.description} has no archive of ${namespace}/${archivedCluster.cluster}: ${advice}`,
  );
}

/** Leaves out the archives of the clusters that the latest one descends from. A lost cluster may have only backups. */
async function withoutPredecessors(
  store: ObjectStore,
  cluster: ArchivedCluster,
  catalogs: readonly Catalog[],
): Promise<readonly Catalog[]> {
  const clusters = storedClusters(await listBackups(store, backupPrefix(cluster)));
  const latest = soleDescendant(clusters, "fromArchive.clusterUID");
  if (!latest) return catalogs;
  const earlier = new Set([...predecessors(latest, clusters)].map(({ uid }) => uid));
  if (catalogs.some(({ timeline }) => timeline.clusterUid === latest.uid))
    return catalogs.filter(({ timeline }) => !earlier.has(timeline.clusterUid));
  const archived = [...new Set(catalogs.map(({ timeline }) => timeline.clusterUid))].join(" or ");
  throw new JobError(
    "TargetNotCovered",
    `the latest cluster, with UID ${latest.uid}, has no archive: restore its latest backup, or set fromArchive.clusterUID to ${archived}`,
  );
}

async function mergeBackupAndArchive(
  segmentStore: SegmentStore,
  point: RestorePoint,
  { key, sizeBytes, sha256, encryptedFor, revision: baseRevision }: Manifest,
  { basePath, rowsPath, workFolder }: Readonly<Record<"basePath" | "rowsPath" | "workFolder", string>>,
): Promise<{ readonly spooled: SpooledFile; readonly authRevision: number }> {
  const { disk, log, beginStep } = segmentStore.dependencies;
  await using files = new AsyncDisposableStack();
  await disk.remove(rowsPath);
  const changedKeys = new ChangedKeys();
  const newerRows = new NewerRows(
    files.adopt(await disk.open(rowsPath, "create"), (file) => file.close()),
    changedKeys,
  );
  beginStep?.("Downloading");
  await newerRows.read(segmentStore, point, baseRevision);
  log(`the archive changes ${String(changedKeys.size)} keys; fetching the backup`);
  const spooled = await withUnreadableFileErrors(key, async () => {
    const expected = { name: "the snapshot", sha256, encryptedFor };
    await fetchDecoded({ ...segmentStore, object: { key, size: sizeBytes }, path: basePath, expected });
    const base = await BboltReader.open(files.adopt(await disk.open(basePath, "read"), (file) => file.close()));
    beginStep?.("Building");
    log("merging the backup and the archive");
    const chunks = mergedDatabase({ base, baseRevision, newerRows, changedKeys, target: point.revision });
    return spoolDatabase(disk, join(workFolder, "snapshot.db"), chunks);
  });
  return { spooled, authRevision: newerRows.authRevision ?? 0 };
}
