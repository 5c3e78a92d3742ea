import { failpoint } from "../../../config/failpoint.ts";
import { deleteObject } from "../../../kube/delete-object.ts";
import { jobKind, podKind } from "../../../kube/kinds.ts";
import { keyOf, keyText } from "../../../kube/object-key.ts";
import { claimAt } from "../../../plan/cluster/member-pod.ts";
import type {
  Step,
  CreateRestoreJob,
  CreateSeedClaim,
  DeleteRestoreJob,
  MarkFilled,
  RecordArchiveTail,
} from "../../../plan/cluster/step.ts";
import { memberClaim } from "../../../resources/storage/member-claim.ts";
import { restoreJob } from "../../../resources/restore/restore-job.ts";
import { incarnationOf } from "../../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS } from "../../../types/names.ts";
import { seedSnapshot } from "../../../types/restore/seed-snapshot.ts";
import type { StoredJob } from "../../backup/backup-job-outcome.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { createJob } from "../../create-job.ts";
import { ForeignObjectError } from "../../foreign-object-error.ts";
import { BY_CLUSTER } from "../../informers.ts";
import { strandedPods } from "../../stranded-pods.ts";
import { recordStatus } from "./record-status.ts";
import { DONE, type StepOutcome } from "./member-steps.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import { findAppendJob, findRestoreJob, restoreJobSpace } from "../observe/observe-seed-restore.ts";
import { patchClaim } from "./patch-claim.ts";
import { StepError } from "./step-error.ts";
import { inheritedFrom } from "../../../resources/inherited-metadata.ts";
import { createClaim } from "../create-claim.ts";
import { snapshotJob } from "../../../resources/jobs/snapshot-job.ts";
import { appendSpace } from "../../../plan/backup/job-space.ts";
import { appendJob } from "../../../resources/backup/append-job.ts";
import type { Job } from "../../../resources/kubernetes-objects.ts";
import type { AppendTask } from "../../../types/restore/archive-tail.ts";
import type { EtcdBackupStore } from "../../../types/store/etcd-backup-store.ts";
import { recordArchiveTail } from "./record-archive-tail.ts";

/** A step of restoring a backup into the volume of the seed, which is a cluster's first member. */
export type SeedRestoreStep = CreateSeedClaim | CreateRestoreJob | MarkFilled | DeleteRestoreJob | RecordArchiveTail;

const KINDS: ReadonlySet<Step["kind"]> = new Set<SeedRestoreStep["kind"]>([
  "CreateSeedClaim",
  "CreateRestoreJob",
  "MarkFilled",
  "DeleteRestoreJob",
  "RecordArchiveTail",
]);

/** Checks whether the step is a `SeedRestoreStep`. */
export function isSeedRestoreStep(step: Step): step is SeedRestoreStep {
  return KINDS.has(step.kind);
}

/** Executes one step of restoring a backup into the first member's volume. Every step is safe to repeat. */
export async function restoreSeedVolume(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: SeedRestoreStep,
  observed: Observed,
): Promise<StepOutcome> {
  switch (step.kind) {
    case "CreateSeedClaim":
      await createClaim(dependencies, cluster, memberClaim(cluster, 0));
      await failpoint("after-create-seed-claim");
      return DONE;
    case "CreateRestoreJob":
      await (step.append
        ? createAppendJob(dependencies, cluster, step.append)
        : createRestoreJob(dependencies, cluster));
      await failpoint("after-create-restore-job");
      return DONE;
    case "MarkFilled":
      await markRestored(dependencies, cluster, step, observed);
      await failpoint("after-mark-filled");
      return DONE;
    case "RecordArchiveTail":
      await recordArchiveTail(dependencies, cluster, step.archive);
      await failpoint("after-record-archive-tail");
      return DONE;
    case "DeleteRestoreJob": {
      const restoring = findRestoreJob(dependencies, cluster);
      const job = restoring ?? findAppendJob(dependencies, cluster);
      if (job && (!restoring || claimAt(observed.observation, 0)?.terminating))
        await removeStrandedPods(dependencies, cluster, job);
      // Delete the pods first, so that none is still writing to the volume once the Job is gone.
      if (job) await deleteObject(dependencies.client, jobKind, job, "same-object", { propagation: "Foreground" });
      await failpoint("after-delete-restore-job");
      return DONE;
    }
  }
}

/**
 * Removes the Job's pods from a dead node, because they keep the claim from being deleted. If such a pod still runs, it
 * writes only to the volume that is being discarded, or appends committed revisions to an archive.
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
  await createOwnJob(
    dependencies,
    cluster,
    store,
    snapshotJob(job, store, restoreJobSpace(dependencies, cluster, store, key)),
  );
}

async function createAppendJob(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  task: AppendTask,
): Promise<void> {
  const store = dependencies.informers.stores.get(keyText({ namespace: cluster.metadata.namespace, name: task.store }));
  if (!store) throw new StepError("the EtcdBackupStore of the archive no longer exists");
  const job = appendJob(cluster, store, task, dependencies.platform);
  await createOwnJob(dependencies, cluster, store, snapshotJob(job, store, appendSpace(store, cluster)));
}

async function createOwnJob(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  store: EtcdBackupStore,
  desired: Job,
): Promise<void> {
  const isOwned = ({ metadata }: StoredJob): boolean =>
    metadata.ownerReferences?.some(({ uid }) => uid === cluster.metadata.uid) === true;
  if (!(await createJob(dependencies, desired, inheritedFrom(cluster.spec, store), isOwned)))
    throw new ForeignObjectError(jobKind.kind, desired.metadata.name);
}

async function markRestored(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { claimUid, revision }: MarkFilled,
  observed: Observed,
): Promise<void> {
  // Record the revision first, because the member may serve clients and lose its disk before the operator ever observes
  // it.
  if (revision !== undefined && revision > (cluster.status?.highestRevision ?? 0))
    await recordStatus(dependencies, cluster, { highestRevision: revision });
  const annotations = {
    [ANNOTATIONS.restoredFor]: incarnationOf(cluster),
    ...(revision !== undefined && { [ANNOTATIONS.restoredRevision]: String(revision) }),
  };
  const isPatched = await patchClaim(dependencies, cluster, observed, claimUid, { annotations });
  if (!isPatched) throw new StepError("the restored PVC no longer exists");
}
