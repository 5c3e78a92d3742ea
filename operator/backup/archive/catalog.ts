import { VOLUME_SCHEME, type Manifest } from "../../types/backup/manifest.ts";
import { listBackups, usableManifest, skipCause, type ListedBackup } from "../operations/list-backups.ts";
import type { ObjectStore } from "../store/object-store.ts";
import {
  archivePrefix,
  parseSegmentKey,
  parseUntimedKey,
  type ArchivedCluster,
  type StoredSegment,
  type StoredUntimedSpan,
  type Timeline,
} from "./segment-name.ts";

/** Why a file cannot be read. */
export interface UnreadableCause {
  readonly message: string;
  /** Set if the listing shows the file in cold storage, such as S3 Glacier. A read may succeed nevertheless. */
  readonly isInArchiveTier?: true;
}

const IN_ARCHIVE_TIER: UnreadableCause = { message: "it is in the store's archive tier", isInArchiveTier: true };

/**
 * The segments and backups that a store holds for one timeline. A timeline is one continuous revision history of a
 * cluster, and a segment is a file with the changes of consecutive revisions.
 */
export interface Catalog {
  readonly timeline: Timeline;
  /** The segments, sorted by their first revision. */
  readonly segments: readonly StoredSegment[];
  /** The time spans in which the times of writes are unknown. Those writes can be restored only by revision. */
  readonly untimed: readonly StoredUntimedSpan[];
  /**
   * The base backups, sorted by revision. A restore starts from one of them and applies the segments that follow it.
   */
  readonly bases: readonly Manifest[];
  /** The keys of the segments and base backups that cannot be read, each with the cause. */
  readonly unreadable: ReadonlyMap<string, UnreadableCause>;
  /** The reasons why backups of this EtcdCluster were skipped, one for each backup whose manifest cannot be used. */
  readonly skipped: readonly string[];
}

/** The part of a catalog that comes from the archive's own folder. */
export type ArchiveFolder = Pick<Catalog, "timeline" | "segments" | "untimed" | "unreadable">;

/** Returns a catalog for each of the cluster's timelines that has segments. */
export async function readCatalogs(store: ObjectStore, cluster: ArchivedCluster): Promise<readonly Catalog[]> {
  const folders = await listArchive(store, cluster);
  const backups = folders.length === 0 ? [] : await listBackups(store, backupPrefix(cluster));
  return folders.map((folder) => buildCatalog(folder, backups));
}

/**
 * Lists the folders of a cluster's timelines, and omits those without segments. To save memory, it reuses the objects
 * in `knownSegments` for unchanged segments.
 */
export async function listArchive(
  store: ObjectStore,
  cluster: ArchivedCluster,
  knownSegments?: ReadonlyMap<string, StoredSegment>,
): Promise<readonly ArchiveFolder[]> {
  const folders = new Map<string, ReturnType<typeof emptyFolder>>();
  for await (const { key, size, isArchived } of store.list(archivePrefix(cluster))) {
    const [segment, untimed] = [parseSegmentKey(key), parseUntimedKey(key)];
    const timeline = (segment ?? untimed)?.timeline;
    if (!timeline) continue;
    const name = `${timeline.clusterUid}/${timeline.clusterId}`;
    const folder = folders.get(name) ?? emptyFolder(timeline);
    folders.set(name, folder);
    if (untimed) folder.untimed.push({ ...untimed.span, key });
    if (!segment) continue;
    const [{ first, last, timeMs }, knownSegment] = [segment.span, knownSegments?.get(key)];
    folder.segments.push(knownSegment?.size === size ? knownSegment : { first, last, timeMs, key, size });
    if (isArchived) folder.unreadable.set(key, IN_ARCHIVE_TIER);
  }
  return [...folders.values()].filter(({ segments }) => segments.length > 0);
}

/** Returns the key prefix of the backups of all clusters with this name, or of one cluster if `clusterUid` is set. */
export function backupPrefix({ namespace, cluster, clusterUid }: ArchivedCluster): string {
  return `${namespace}/${cluster}/${clusterUid === undefined ? "" : `${clusterUid}/`}`;
}

/**
 * Combines a timeline's archive folder with its backups. Only backups that were taken from a running member are
 * included. A backup of a volume may hold writes that were never committed, and a backup that was rebuilt from the
 * archive has a recent date but old data. A snapshot of replaced data outlives the retention, and would keep every later
 * segment.
 */
export function buildCatalog(folder: ArchiveFolder, backups: readonly ListedBackup[]): Catalog {
  const { clusterUid, clusterId } = folder.timeline;
  const unreadable = new Map(folder.unreadable);
  const bases: Manifest[] = [];
  const skipped: string[] = [];
  for (const backup of backups.filter(({ location }) => location.clusterUid === clusterUid)) {
    const { key, snapshot, manifestFile } = backup;
    const manifest = usableManifest(backup);
    if (!manifest && manifestFile) skipped.push(skipCause(backup));
    if (manifest?.clusterID !== clusterId || manifest.endpoint.startsWith(VOLUME_SCHEME) || manifest.replacedData)
      continue;
    bases.push({ ...manifest, key });
    if (snapshot?.isArchived) unreadable.set(key, IN_ARCHIVE_TIER);
    if (snapshot?.size !== manifest.sizeBytes)
      unreadable.set(key, { message: "its size differs from that in its manifest" });
  }
  return {
    ...folder,
    segments: folder.segments.toSorted((a, b) => a.first - b.first || a.timeMs - b.timeMs),
    bases: bases.toSorted((a, b) => a.revision - b.revision || Date.parse(a.completedAt) - Date.parse(b.completedAt)),
    unreadable,
    skipped,
  };
}

/** Returns the catalog without the files that cannot be read. */
export function withoutUnreadableFiles(catalog: Catalog): Catalog {
  const { segments, bases, unreadable } = catalog;
  if (unreadable.size === 0) return catalog;
  const isReadable = ({ key }: { readonly key: string }): boolean => !unreadable.has(key);
  return { ...catalog, segments: segments.filter(isReadable), bases: bases.filter(isReadable), unreadable: new Map() };
}

function emptyFolder(timeline: Timeline) {
  const segments: StoredSegment[] = [];
  const untimed: StoredUntimedSpan[] = [];
  return { timeline, segments, untimed, unreadable: new Map<string, UnreadableCause>() };
}
