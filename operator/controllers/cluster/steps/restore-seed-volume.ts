import { deleteObject } from "../../../kube/delete-object.ts";
import { jobKind, podKind } from "../../../kube/kinds.ts";
import { keyOf, keyText } from "../../../kube/object-key.ts";
import { claimAt } from "../../../plan/cluster/member-pod.ts";
import { seenRevision } from "../../../plan/cluster/partner/successor.ts";
import { usedRevisions } from "../../../plan/restore/used-revisions.ts";
import { snapshotJob } from "../../../resources/jobs/snapshot-job.ts";
import { restoreJob } from "../../../resources/restore/restore-job.ts";
import { memberClaim } from "../../../resources/storage/member-claim.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { incarnationOf } from "../../../types/cluster/incarnation.ts";
import { ANNOTATIONS } from "../../../types/names.ts";
import {
  bumpsRevision,
  seedSnapshot,
  restoredOrdinal,
  type UsedRevisions,
} from "../../../types/restore/seed-snapshot.ts";
import type { EtcdBackupStore } from "../../../types/store/etcd-backup-store.ts";
import type { StoredJob } from "../../backup/backup-job-outcome.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { createJob } from "../../create-job.ts";
import { ForeignObjectError } from "../../foreign-object-error.ts";
import { BY_CLUSTER } from "../../informers.ts";
import { jobPlatform } from "../../limit-rules.ts";
import { strandedPods } from "../../stranded-pods.ts";
import { createClaim } from "../create-claim.ts";
import { findRestoreJob, restoreJobSpace, snapshotRecords } from "../observe/observe-seed-restore.ts";
import { patchClaim } from "./patch-claim.ts";
import { recordSeeding } from "./record-status.ts";
import { StepError } from "./step-error.ts";
import type { StepContext, StepExecutors } from "./step-executor.ts";
import { replacementOf } from "../../../types/cluster/seeding-schema.ts";

/** The steps that restore a backup into the volume of the seed, which is a cluster's first member. */
export const SEED_RESTORE_STEPS = {
  async CreateSeedClaim(_, { dependencies, cluster }) {
    await createClaim(dependencies, cluster, memberClaim(cluster, restoredOrdinal(cluster)));
  },
  CreateRestoreJob: (_, context) => createRestoreJob(context),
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

async function createRestoreJob(context: StepContext): Promise<void> {
  const { dependencies, cluster } = context;
  const { informers } = dependencies;
  const platform = jobPlatform(dependencies, cluster.metadata.namespace);
  const snapshot = seedSnapshot(cluster);
  const { namespace } = cluster.metadata;
  const store = snapshot && informers.stores.get(keyText({ namespace, name: snapshot.storeRef.name }));
  if (!store) throw new StepError("the EtcdBackupStore to restore from no longer exists");
  const { key, sha256 } = snapshot;
  await recordParent(context, store, key);
  const used = bumpsRevision(cluster) ? revisionsToAvoid(context, key) : undefined;
  const job = restoreJob(cluster, { store, key, used, ...(sha256 !== undefined && { sha256 }) }, platform);
  const desired = snapshotJob(job, store, restoreJobSpace(dependencies, cluster, store, key));
  const isOwned = ({ metadata }: StoredJob): boolean =>
    metadata.ownerReferences?.some(({ uid }) => uid === cluster.metadata.uid) === true;
  const subject = { store, cluster: cluster.spec, isForNewCluster: !replacementOf(cluster.status) };
  if (!(await createJob(dependencies, desired, subject, isOwned)))
    throw new ForeignObjectError(jobKind.kind, desired.metadata.name);
}

function revisionsToAvoid(
  { dependencies: { informers }, cluster, observation }: StepContext,
  key: string,
): UsedRevisions {
  const isInNamespace = ({ metadata }: Pick<EtcdCluster, "metadata">): boolean =>
    metadata.namespace === cluster.metadata.namespace;
  const used = usedRevisions(cluster, key, {
    clusters: informers.clusters.list().filter(isInNamespace),
    backups: informers.backups.list().filter(isInNamespace),
    schedules: informers.schedules.list().filter(isInNamespace),
    restores: informers.restores.list().filter(isInNamespace),
  });
  return { ...used, highest: Math.max(used.highest, seenRevision(observation)) };
}

/** Records which cluster the snapshot comes from, if an object says so and the request has not. */
async function recordParent(context: StepContext, store: EtcdBackupStore, key: string): Promise<void> {
  const { dependencies, cluster } = context;
  const { clusterID, revision } =
    snapshotRecords(dependencies, cluster, store, key).find((record) => record.clusterID) ?? {};
  if (cluster.status?.seeding?.parent || clusterID === undefined) return;
  const parent = { clusterID, ...(revision !== undefined && { revision }) };
  await recordSeeding(context, (seeding) => ({ ...seeding, parent }));
}
