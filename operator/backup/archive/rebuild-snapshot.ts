import { join } from "node:path";
import { BboltReader } from "../../../server/snapshot/bbolt-reader.ts";
import { ChangedKeys } from "../../../server/snapshot/changed-keys.ts";
import type { ArchiveTarget } from "../../types/archive-schema.ts";
import { ARCHIVE_ENDPOINT, type Manifest } from "../../types/manifest.ts";
import { fetchDecrypted } from "../fetch-stored.ts";
import { JobError } from "../job-error.ts";
import { requireRoom } from "../require-room.ts";
import { snapshotFacts } from "../snapshot-facts.ts";
import { spoolDatabase, type SpooledFile } from "../spool.ts";
import type { FetchedSnapshot } from "../volume-snapshot.ts";
import { readCatalogs, type Catalog } from "./catalog.ts";
import { mergedDatabase } from "./merged-database.ts";
import { NewerRows } from "./newer-rows.ts";
import { unreadableText } from "./not-covered.ts";
import { resolveTarget, type Point } from "./resolve-target.ts";
import type { ArchivedCluster } from "./segment-name.ts";
import type { SegmentStore } from "./segment-store.ts";
import { avoidingUnreadable, readingFile } from "./unreadable-files.ts";

/** Builds the snapshot of a moment from the newest backup before it and the archive's segments. */
export async function rebuildSnapshot(
  from: SegmentStore,
  cluster: ArchivedCluster,
  target: ArchiveTarget,
  workFolder: string,
): Promise<FetchedSnapshot> {
  return avoidingUnreadable(await catalogsOf(from, cluster, target), async (catalogs) =>
    rebuild(from, await resolveTarget(from, catalogs, target), target, workFolder),
  );
}

async function rebuild(
  from: SegmentStore,
  { base, ...point }: Point & { readonly base: Manifest },
  target: ArchiveTarget,
  workFolder: string,
): Promise<FetchedSnapshot> {
  const { disk, log, now } = from.world;
  const startedAt = now();
  log(`rebuilding revision ${String(point.revision)} from ${base.key}, which has revision ${String(base.revision)}`);
  await requireRoom(from.world, workFolder, 2 * base.sizeBytes, "for the backup and the rebuilt snapshot");
  const [basePath, rowsPath] = [join(workFolder, "base.db"), join(workFolder, "rows")];
  try {
    const { spooled, authRevision } = await merge(from, point, base, { basePath, rowsPath, workFolder });
    const facts = await snapshotFacts(spooled.file);
    const { memberID: memberId, clusterID: clusterId, clusterUID: clusterUid, serverVersion, etcdVersion } = base;
    const users = usersText(base, target, Math.max(authRevision, point.authRevision ?? 0) > facts.authRevision);
    const time =
      point.markedMs === undefined ? "" : `, as the cluster was at ${new Date(point.markedMs).toISOString()}`;
    const note = `It was rebuilt from the backup ${base.backupName} and the archive${time}${users}${unreadableText([point.catalog])}`;
    const source = { endpoint: ARCHIVE_ENDPOINT, memberId, clusterId, clusterUid, serverVersion, etcdVersion, note };
    return { source, startedAt, spooled, facts };
  } finally {
    await Promise.all([disk.remove(basePath), disk.remove(rowsPath)]);
  }
}

function usersText({ startedAt }: Manifest, { time = "" }: ArchiveTarget, haveChanged: boolean): string {
  if (Date.parse(startedAt) > Date.parse(time))
    return ". That backup was taken after the target, and the snapshot has its users and roles";
  return haveChanged ? ". Users or roles changed after that backup, and the snapshot has the earlier ones" : "";
}

async function catalogsOf(
  { store }: SegmentStore,
  own: ArchivedCluster,
  target: ArchiveTarget,
): Promise<readonly Catalog[]> {
  const { namespace = own.namespace, clusterUID: clusterUid, clusterID } = target;
  const all = await readCatalogs(store, { namespace, cluster: own.cluster, clusterUid });
  const catalogs = all.filter(({ timeline }) => timeline.clusterId === (clusterID ?? timeline.clusterId));
  if (catalogs.length > 0) return catalogs;
  const advice = "check the store and spec.fromArchive, and that an EtcdBackupSchedule had spec.archive";
  throw new JobError("BackupNotFound", `${store.description} has no archive of ${namespace}/${own.cluster}: ${advice}`);
}

async function merge(
  from: SegmentStore,
  point: Point,
  { key, sizeBytes, sha256, encryptedFor, revision: baseRevision }: Manifest,
  { basePath, rowsPath, workFolder }: Readonly<Record<"basePath" | "rowsPath" | "workFolder", string>>,
): Promise<{ readonly spooled: SpooledFile; readonly authRevision: number }> {
  const { disk, log } = from.world;
  await using files = new AsyncDisposableStack();
  await disk.remove(rowsPath);
  const changed = new ChangedKeys();
  const newer = new NewerRows(
    files.adopt(await disk.open(rowsPath, "create"), (file) => file.close()),
    changed,
  );
  await newer.read(from, point, baseRevision);
  log(`the archive changes ${String(changed.size)} keys; fetching the backup`);
  const spooled = await readingFile(key, async () => {
    const expected = { name: "the snapshot", sha256, encryptedFor };
    await fetchDecrypted({ ...from, object: { key, size: sizeBytes }, path: basePath, expected });
    const base = await BboltReader.open(files.adopt(await disk.open(basePath, "read"), (file) => file.close()));
    log("merging the backup and the archive");
    const pieces = mergedDatabase({ base, baseRevision, newer, changed, target: point.revision });
    return spoolDatabase(disk, join(workFolder, "snapshot.db"), pieces);
  });
  return { spooled, authRevision: newer.authRevision ?? 0 };
}
