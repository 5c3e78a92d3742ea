import { keyOf, keyText } from "../../../kube/object-key.ts";
import type { JobOutcome } from "../../../plan/backup/job-outcome.ts";
import type { SeedRestore } from "../../../plan/cluster/observation.ts";
import { belongsToIncarnation } from "../../../resources/pod/pod-template.ts";
import { incarnationOf } from "../../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { restoreJobName } from "../../../types/names.ts";
import { seedSnapshot } from "../../../types/restore/seed-snapshot.ts";
import type { StoredJob } from "../../backup/backup-job-outcome.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { imageProblem } from "../../image-format.ts";
import { BY_CLUSTER } from "../../informers.ts";
import { ownObject } from "../../own-object.ts";
import { observeJob } from "../../observe-job.ts";
import { fetchSpace, spaceProblem } from "../../../plan/backup/job-space.ts";
import type { EtcdBackupStatus } from "../../../types/backup/etcd-backup.ts";
import type { JobSpace } from "../../../types/jobs/job-space.ts";
import type { EtcdBackupStore } from "../../../types/store/etcd-backup-store.ts";
import { BY_CLUSTER_REF, BY_STORE } from "../../backup/backup-indexes.ts";
import { replacementOf } from "../../../types/cluster/seeding-schema.ts";

type Caches = Pick<ControllerDependencies, "informers">;
type ObserverDependencies = Pick<ControllerDependencies, "client" | "informers" | "clock">;

/**
 * Observes the restore of a backup into the volume of the seed, which is the first member of a new cluster. Returns
 * undefined if the cluster does not bootstrap from a backup, or already has its cluster ID.
 */
export async function observeSeedRestore(
  dependencies: ObserverDependencies & Pick<ControllerDependencies, "platform">,
  cluster: EtcdCluster,
): Promise<SeedRestore | undefined> {
  const snapshot = seedSnapshot(cluster);
  if (!snapshot) return undefined;
  const { name } = snapshot.storeRef;
  const store = dependencies.informers.stores.get(keyText({ namespace: cluster.metadata.namespace, name }));
  const problem =
    store &&
    (imageProblem(dependencies, cluster, store) ??
      spaceProblem(store, restoreJobSpace(dependencies, cluster, store, snapshot.key)));
  return {
    store: name,
    hasStore: store !== undefined,
    ...(problem && { problem: problem.message }),
    job: await restoreJobOutcome(dependencies, cluster),
  };
}

/** Returns the space of the restore Job, from the sizes that an EtcdRestore or an EtcdBackup records for the key. */
export function restoreJobSpace(caches: Caches, cluster: EtcdCluster, store: EtcdBackupStore, key: string): JobSpace {
  const sizes = snapshotRecords(caches, cluster, store, key).find(({ sizeBytes }) => sizeBytes !== undefined);
  return fetchSpace(store, "restore", sizes ?? {}, cluster);
}

/** Returns what the store's EtcdBackups and the cluster's EtcdRestores record about a snapshot. */
export function snapshotRecords(
  { informers }: Caches,
  cluster: EtcdCluster,
  store: EtcdBackupStore,
  key: string,
): readonly Pick<EtcdBackupStatus, "clusterID" | "revision" | "sizeBytes" | "uncompressedBytes">[] {
  const restored = informers.restores
    .byIndex(BY_CLUSTER_REF, keyOf(cluster))
    .map(({ status }) => status?.snapshot)
    .filter((snapshot) => snapshot?.storeRef.name === store.metadata.name);
  const backedUp = informers.backups.byIndex(BY_STORE, keyOf(store)).map(({ status }) => status);
  return [...backedUp, ...restored].flatMap((record) => (record?.key === key ? [record] : []));
}

/**
 * Returns the outcome of the Job that restores the first member's volume. A Job of an earlier in-place restore is
 * irrelevant to the current one, so it counts as finished without a result.
 */
export async function restoreJobOutcome(dependencies: ObserverDependencies, cluster: EtcdCluster): Promise<JobOutcome> {
  const pods = dependencies.informers.pods.byIndex(BY_CLUSTER, keyOf(cluster));
  const job = findRestoreJob(dependencies, cluster);
  const outcome = await observeJob(dependencies, job, pods);
  const isFromEarlierRestore =
    replacementOf(cluster.status) && job?.spec && !belongsToIncarnation(job.spec.template, incarnationOf(cluster));
  return isFromEarlierRestore && outcome.kind !== "Terminating" ? { kind: "Succeeded", result: undefined } : outcome;
}

/** Returns the cluster's restore Job, unless it belongs to an earlier cluster with the same name. */
export function findRestoreJob({ informers }: Caches, cluster: EtcdCluster): StoredJob | undefined {
  const { namespace, name } = cluster.metadata;
  return ownObject(cluster, informers.jobs.get(keyText({ namespace, name: restoreJobName(name) })));
}
