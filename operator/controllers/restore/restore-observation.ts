import { keyText, keyOf } from "../../kube/object-key.ts";
import { fetchOutcome, type RestoredVolume } from "../../plan/restore/fetch-outcome.ts";
import { restoreSource } from "../../plan/restore/restore-source.ts";
import type { RestoreObservation } from "../../plan/restore/restore-progress.ts";
import { readRecord } from "../../resources/storage/claim-record.ts";
import { incarnationOf } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdRestore } from "../../types/restore/etcd-restore.ts";
import { LABELS, ordinalOfClaim, ANNOTATIONS } from "../../types/names.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { imageProblem } from "../image-format.ts";
import { BY_CLUSTER } from "../informers.ts";
import { restoreJobOutcome } from "../cluster/observe/observe-seed-restore.ts";
import { expectedSeedOrdinal, sourceJobOutcome } from "./source-job.ts";
import { observeSnapshots, restoreSnapshotRequest } from "../cluster/observe/observe-snapshots.ts";

/** Collects the state from which `restoreStep` chooses the next step, mostly from the informer caches. */
export async function observeRestore(
  dependencies: ControllerDependencies,
  restore: EtcdRestore,
): Promise<RestoreObservation> {
  const { informers, clock } = dependencies;
  const { namespace } = restore.metadata;
  const { clusterName, source } = restore.spec;
  const nowMs = clock.unixMs();
  const toKey = (name: string): string => keyText({ namespace, name });
  const cluster = informers.clusters.get(toKey(clusterName));
  const store = restore.status?.snapshot && informers.stores.get(toKey(restore.status.snapshot.storeRef.name));
  return {
    nowMs,
    restore,
    source: restoreSource(restore, {
      nowMs,
      backup: source.backupRef && informers.backups.get(toKey(source.backupRef.name)),
      hasStore: (name) => informers.stores.get(toKey(name)) !== undefined,
      search: await sourceJobOutcome(dependencies, restore, "find"),
    }),
    store,
    imageProblem: store && imageProblem(dependencies, cluster ?? { spec: restore.spec.template }, store),
    cluster,
    retainedClaims: informers.claims
      .byIndex(BY_CLUSTER, toKey(clusterName))
      .filter(
        ({ metadata }) =>
          ordinalOfClaim(clusterName, metadata.name) !== undefined &&
          metadata.labels?.[LABELS.clusterUid] !== cluster?.metadata.uid,
      )
      .map(({ metadata }) => metadata.name)
      .toSorted(),
    completedRestores: readRecord(informers.claims.byIndex(BY_CLUSTER, toKey(clusterName))).restores,
    seedOrdinal: cluster ? expectedSeedOrdinal(dependencies, cluster) : 0,
    verifyJob: await sourceJobOutcome(dependencies, restore, "check"),
    fetch: cluster
      ? fetchOutcome(await restoreJobOutcome(dependencies, cluster), restoredVolume(dependencies, cluster))
      : { kind: "NotBegun" },
    snapshots:
      cluster && restore.spec.inPlace ? observeSnapshots(dependencies, cluster, restoreSnapshotRequest(restore)) : [],
  };
}

/**
 * Reads the restore annotations of the first member's claim. Returns undefined unless its volume was restored for the
 * cluster's current incarnation. An incarnation lasts from the cluster's creation or an in-place restore until the next
 * such restore.
 */
function restoredVolume({ informers }: ControllerDependencies, cluster: EtcdCluster): RestoredVolume | undefined {
  const annotations = informers.claims
    .byIndex(BY_CLUSTER, keyOf(cluster))
    .map(({ metadata }) => metadata.annotations)
    .find((entries) => entries?.[ANNOTATIONS.restoredFor] === incarnationOf(cluster));
  if (!annotations) return undefined;
  const revision = annotations[ANNOTATIONS.restoredRevision];
  return { revision: revision === undefined ? undefined : Number(revision) };
}
