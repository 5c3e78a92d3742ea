import { keyOf, keyText } from "../../../kube/object-key.ts";
import type { ObservedTail } from "../../../plan/restore/observed-tail.ts";
import { taskIdOfJob } from "../../../resources/backup/append-job.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { findCondition } from "../../../types/condition.ts";
import { MAX_TAIL_ARCHIVES, type TailArchive } from "../../../types/restore/archive-tail.ts";
import { BY_CLUSTER_REF } from "../../backup/backup-indexes.ts";
import type { StoredJob } from "../../backup/backup-job-outcome.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { BY_CLUSTER } from "../../informers.ts";
import { strandedPods } from "../../stranded-pods.ts";

type Dependencies = Pick<ControllerDependencies, "informers" | "clock">;

/** Observes how far a restore has appended the stopped members' last writes. `job` is the Job that appends them. */
export function observeArchiveTail(
  dependencies: Dependencies,
  cluster: EtcdCluster,
  job: StoredJob | undefined,
): ObservedTail {
  const { informers, clock } = dependencies;
  const { namespace } = cluster.metadata;
  const [stores, recorded] = [archiveStores(dependencies, cluster), recordedArchives(cluster)];
  const pods = informers.pods.byIndex(BY_CLUSTER, keyOf(cluster));
  return {
    archives: stores.map((store) => recorded.find((archive) => archive.store === store) ?? { store, volumes: [] }),
    missingStores: stores.filter((name) => !informers.stores.get(keyText({ namespace, name }))),
    ...(job && {
      job: {
        taskId: taskIdOfJob(cluster, job.metadata.annotations),
        createdMs: Date.parse(job.metadata.creationTimestamp ?? ""),
        isStranded: strandedPods(job, pods, clock.unixMs()).length > 0,
      },
    }),
  };
}

/** Returns the records that the restore in progress has written to the status. */
export function recordedArchives({ status }: EtcdCluster): readonly TailArchive[] {
  const { archiveTail, restoring } = status ?? {};
  return archiveTail && archiveTail.restoreUID === restoring?.restoreUID ? archiveTail.archives : [];
}

/**
 * Returns the stores in which a schedule archives the stopped cluster, whether or not its archiver is running. There
 * are none if an earlier restore has already removed that cluster's data.
 */
function archiveStores({ informers }: Dependencies, cluster: EtcdCluster): readonly string[] {
  if (cluster.status?.restoring?.formerClusterID === undefined) return [];
  const names = informers.schedules
    .byIndex(BY_CLUSTER_REF, keyOf(cluster))
    .filter(({ spec }) => spec.archive !== undefined && !spec.suspend && !spec.external)
    .filter(({ status }) => findCondition(status?.conditions, "Archiving")?.reason !== "StoreNotShared")
    .map(({ spec }) => spec.storeRef.name);
  return [...new Set(names)].toSorted().slice(0, MAX_TAIL_ARCHIVES);
}
