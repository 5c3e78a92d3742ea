import { deleteObject } from "../../../kube/delete-object.ts";
import { jobKind, podKind } from "../../../kube/kinds.ts";
import { keyOf, keyText } from "../../../kube/object-key.ts";
import { claimAt } from "../../../plan/cluster/member-pod.ts";
import { inheritedFrom } from "../../../resources/inherited-metadata.ts";
import { snapshotJob } from "../../../resources/jobs/snapshot-job.ts";
import { restoreJob } from "../../../resources/restore/restore-job.ts";
import { memberClaim } from "../../../resources/storage/member-claim.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { incarnationOf } from "../../../types/cluster/incarnation.ts";
import { ANNOTATIONS } from "../../../types/names.ts";
import { seedSnapshot, restoredOrdinal } from "../../../types/restore/seed-snapshot.ts";
import type { StoredJob } from "../../backup/backup-job-outcome.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { createJob } from "../../create-job.ts";
import { ForeignObjectError } from "../../foreign-object-error.ts";
import { BY_CLUSTER } from "../../informers.ts";
import { strandedPods } from "../../stranded-pods.ts";
import { createClaim } from "../create-claim.ts";
import { findRestoreJob, restoreJobSpace } from "../observe/observe-seed-restore.ts";
import { patchClaim } from "./patch-claim.ts";
import { StepError } from "./step-error.ts";
import type { StepExecutors } from "./step-executor.ts";

/** The steps that restore a backup into the volume of the seed, which is a cluster's first member. */
export const SEED_RESTORE_STEPS = {
  async CreateSeedClaim(_, { dependencies, cluster }) {
    await createClaim(dependencies, cluster, memberClaim(cluster, restoredOrdinal(cluster)));
  },
  CreateRestoreJob: (_, { dependencies, cluster }) => createRestoreJob(dependencies, cluster),
  async MarkFilled({ claimUid, revision }, context) {
    const annotations = {
      [ANNOTATIONS.restoredFor]: incarnationOf(context.cluster),
      ...(revision !== undefined && { [ANNOTATIONS.restoredRevision]: String(revision) }),
    };
    if (!(await patchClaim(context, claimUid, { annotations })))
      throw new StepError("the restored PVC no longer exists");
  },
  async DeleteRestoreJob(_, { dependencies, cluster, observation }) {
    const job = findRestoreJob(dependencies, cluster);
    if (!job) return;
    if (claimAt(observation, restoredOrdinal(cluster))?.terminating)
      await removeStrandedPods(dependencies, cluster, job);
    // Delete the pods first, so that none is still writing to the volume once the Job is gone.
    await deleteObject(dependencies.client, jobKind, job, "same-object", { propagation: "Foreground" });
  },
} satisfies Partial<StepExecutors>;

/**
 * Removes the Job's pods from a dead node, because they keep the claim from being deleted. If such a pod still runs, it
 * writes only to the volume that is being discarded.
 */
async function removeStrandedPods(
  { client, informers, clock }: ControllerDependencies,
  cluster: EtcdCluster,
  job: StoredJob,
): Promise<void> {
  for (const pod of strandedPods(job, informers.pods.byIndex(BY_CLUSTER, keyOf(cluster)), clock.unixMs()))
    await deleteObject(client, podKind, pod, "same-object", { gracePeriodSeconds: 0 });
}

async function createRestoreJob(dependencies: ControllerDependencies, cluster: EtcdCluster): Promise<void> {
  const { informers, platform } = dependencies;
  const snapshot = seedSnapshot(cluster);
  const { namespace } = cluster.metadata;
  const store = snapshot && informers.stores.get(keyText({ namespace, name: snapshot.storeRef.name }));
  if (!store) throw new StepError("the EtcdBackupStore to restore from no longer exists");
  const { key, sha256 } = snapshot;
  const job = restoreJob(cluster, { store, key, ...(sha256 !== undefined && { sha256 }) }, platform);
  const desired = snapshotJob(job, store, restoreJobSpace(dependencies, cluster, store, key));
  const isOwned = ({ metadata }: StoredJob): boolean =>
    metadata.ownerReferences?.some(({ uid }) => uid === cluster.metadata.uid) === true;
  if (!(await createJob(dependencies, desired, inheritedFrom(cluster.spec, store), isOwned)))
    throw new ForeignObjectError(jobKind.kind, desired.metadata.name);
}
