import { placeOfSnapshotKey } from "../../types/backup-layout.ts";
import { VOLUME_SCHEME, type Manifest } from "../../types/manifest.ts";
import type { ObjectStore } from "../object-store.ts";
import { readableManifest } from "../stored-manifest.ts";
import {
  archivePrefix,
  parseSegmentKey,
  type ArchivedCluster,
  type StoredSegment,
  type Timeline,
} from "./segment-name.ts";

/** What a store holds of one timeline. */
export interface Catalog {
  readonly timeline: Timeline;
  /** By their first revision. */
  readonly segments: readonly StoredSegment[];
  /** The backups that a rebuild can start from, by revision. */
  readonly bases: readonly Manifest[];
}

/** Lists the timelines of a cluster that have segments. */
export async function readCatalogs(store: ObjectStore, cluster: ArchivedCluster): Promise<readonly Catalog[]> {
  const found = new Map<string, { readonly timeline: Timeline; readonly segments: StoredSegment[] }>();
  for await (const { key, size } of store.list(archivePrefix(cluster))) {
    const parsed = parseSegmentKey(key);
    if (!parsed) continue;
    const { timeline, span } = parsed;
    const name = `${timeline.clusterUid}/${timeline.clusterId}`;
    if (!found.has(name)) found.set(name, { timeline, segments: [] });
    found.get(name)?.segments.push({ ...span, key, size });
  }
  const bases = found.size === 0 ? [] : await readBases(store, cluster);
  return [...found.values()].map(({ timeline, segments }) => ({
    timeline,
    segments: segments.toSorted((a, b) => a.first - b.first || a.timeMs - b.timeMs),
    bases: basesOf(timeline, bases),
  }));
}

/**
 * The manifests of the backups that were taken from a running member. A volume may hold writes that were never committed,
 * and a rebuilt backup is new by its date and old by its data. `known` saves reading a manifest twice.
 */
export async function readBases(
  store: ObjectStore,
  { namespace, cluster, clusterUid }: ArchivedCluster,
  known: readonly Manifest[] = [],
): Promise<readonly Manifest[]> {
  const manifests: Manifest[] = [];
  for await (const { key } of store.list(
    `${namespace}/${cluster}/${clusterUid === undefined ? "" : `${clusterUid}/`}`,
  )) {
    if (!placeOfSnapshotKey(key)) continue;
    const manifest = known.find((each) => each.key === key) ?? (await readableManifest(store, key));
    if (manifest && !manifest.endpoint.startsWith(VOLUME_SCHEME)) manifests.push(manifest);
  }
  return manifests;
}

/** Those of the manifests that belong to a timeline, by revision. */
export function basesOf({ clusterUid, clusterId }: Timeline, manifests: readonly Manifest[]): readonly Manifest[] {
  return manifests
    .filter(({ clusterUID, clusterID }) => clusterUID === clusterUid && clusterID === clusterId)
    .toSorted((a, b) => a.revision - b.revision || Date.parse(a.completedAt) - Date.parse(b.completedAt));
}
