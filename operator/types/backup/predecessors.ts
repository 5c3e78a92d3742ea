import { REVISION_BUMP } from "../restore/restored-marker.ts";
import type { Manifest } from "./manifest.ts";

type Origin = Pick<Manifest, "clusterID" | "startedAt" | "revision" | "ancestors">;

/** What a cluster's backups show about its descent. */
export interface BackedUpCluster {
  readonly uid: string;
  /** Oldest first. */
  readonly manifests: readonly Origin[];
  readonly latest: Origin | undefined;
}

/** Returns the clusters that one descends from, directly or through others. */
export function predecessors<T extends BackedUpCluster>(cluster: T, all: readonly T[]): ReadonlySet<T> {
  const found = new Set([cluster]);
  for (const heir of found) for (const other of all) if (!found.has(other) && continues(heir, other)) found.add(other);
  found.delete(cluster);
  return found;
}

/**
 * Checks whether `heir` has continued the data of `other`. A cluster that is still backed up after that has a history of
 * its own, as the original of a copy does.
 */
function continues(heir: BackedUpCluster, other: BackedUpCluster): boolean {
  const [first] = heir.manifests;
  if (!first) return false;
  const ids = new Set([other.uid, ...other.manifests.map(({ clusterID }) => clusterID)]);
  const lastMs = other.latest ? Date.parse(other.latest.startedAt) : -Infinity;
  const recorded = heir.manifests.flatMap(({ ancestors = [] }) => ancestors).filter(({ id }) => ids.has(id));
  if (recorded.length > 0) return recorded.some(({ until }) => lastMs <= Date.parse(until));
  if (lastMs >= Date.parse(first.startedAt)) return false;
  // An adoption and a takeover keep the cluster ID. Where no origin is recorded, a jump shows a restore or a failover.
  const hasJumped = first.revision > (other.latest?.revision ?? Infinity) + REVISION_BUMP / 2;
  return ids.has(first.clusterID) || (first.ancestors === undefined && hasJumped);
}
