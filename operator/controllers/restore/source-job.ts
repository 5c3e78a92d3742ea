import { deleteObject } from "../../kube/delete-object.ts";
import { jobKind } from "../../kube/kinds.ts";
import { keyText } from "../../kube/object-key.ts";
import type { JobOutcome } from "../../plan/backup/job-outcome.ts";
import type { RestoreSnapshot } from "../../plan/restore/restore-source.ts";
import { sourceJob, type SourceTask } from "../../resources/restore/source-job.ts";
import { isTrue } from "../../types/condition.ts";
import type { EtcdRestore } from "../../types/restore/etcd-restore.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { firstOrdinalWithout } from "../../types/cluster/ordinal-limit.ts";
import { clusterObjects, copyOrdinals } from "../cluster/cluster-objects.ts";
import { claimName, sourceJobName, type SourceJobPurpose } from "../../types/names.ts";
import type { StoredJob } from "../backup/backup-job-outcome.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { jobPlatform } from "../limit-rules.ts";
import { createJob } from "../create-job.ts";
import { BY_CLUSTER } from "../informers.ts";
import { observeJob } from "../observe-job.ts";
import { fetchSpace } from "../../plan/backup/job-space.ts";
import { snapshotJob } from "../../resources/jobs/snapshot-job.ts";

/**
 * Creates the Job that finds the latest backup in a store. It is one of two Jobs that inspect an EtcdRestore's source.
 * The other, the check Job, verifies the snapshot.
 */
export async function createFindJob(dependencies: ControllerDependencies, restore: EtcdRestore): Promise<void> {
  const { name = "" } = restore.spec.source.latest?.storeRef ?? {};
  await createSourceJob(dependencies, restore, name, { purpose: "find" });
}

/** Creates the Job that verifies a restore's snapshot by reading all of it. */
export async function createCheckJob(
  dependencies: ControllerDependencies,
  restore: EtcdRestore,
  { storeRef, key, sha256 }: RestoreSnapshot,
): Promise<void> {
  await createSourceJob(dependencies, restore, storeRef.name, {
    purpose: "check",
    key,
    ...(sha256 !== undefined && { sha256 }),
    ...targetClaim(dependencies, restore),
  });
}

/**
 * Returns the name of the first member's claim, which the snapshot will be restored into, for the check Job. Returns no
 * name unless the cluster is available. Stopping an unavailable cluster causes no further downtime, and its first claim
 * may be the one that is lost.
 */
function targetClaim(
  dependencies: ControllerDependencies,
  { metadata, spec }: EtcdRestore,
): { readonly claimName?: string } {
  const [{ informers }, { namespace }] = [dependencies, metadata];
  const cluster = informers.clusters.get(keyText({ namespace, name: spec.clusterName }));
  if (!cluster || !isTrue(cluster.status?.conditions, "Available")) return {};
  const name = claimName(spec.clusterName, expectedSeedOrdinal(dependencies, cluster));
  const claim = informers.claims.get(keyText({ namespace, name }));
  return claim && claim.metadata.deletionTimestamp === undefined ? { claimName: name } : {};
}

/** Returns the first ordinal without a kept copy, whose volume a restore in place writes to if it can be backed up. */
export function expectedSeedOrdinal({ informers }: ControllerDependencies, cluster: EtcdCluster): number {
  return firstOrdinalWithout(copyOrdinals(cluster, clusterObjects(informers, cluster)).kept);
}

/**
 * Creates a Job that inspects the source. Its name is derived from the restore's UID, so an existing Job needs no
 * ownership check.
 */
async function createSourceJob(
  dependencies: ControllerDependencies,
  restore: EtcdRestore,
  storeName: string,
  task: SourceTask,
): Promise<void> {
  const { informers } = dependencies;
  const { namespace } = restore.metadata;
  const { clusterName, inPlace, template } = restore.spec;
  const store = informers.stores.get(keyText({ namespace, name: storeName }));
  if (!store) throw new Error(`EtcdBackupStore ${storeName} no longer exists`);
  const live = inPlace ? informers.clusters.get(keyText({ namespace, name: clusterName })) : undefined;
  const cluster = live?.spec ?? template;
  const job = sourceJob(restore, { task, store, cluster }, jobPlatform(dependencies, namespace));
  const space = fetchSpace(store, "check", restore.status?.snapshot ?? {}, live ?? { spec: template });
  const desired = task.purpose === "check" ? snapshotJob(job, store, space) : job;
  await createJob(dependencies, desired, { store, cluster, isForNewCluster: !inPlace }, () => true);
}

/** Deletes the find Job or the check Job. These only read, so the next one need not wait for the pod to stop. */
export async function deleteSourceJob(
  dependencies: ControllerDependencies,
  restore: EtcdRestore,
  purpose: SourceJobPurpose,
): Promise<void> {
  const job = findSourceJob(dependencies, restore, purpose);
  if (job) await deleteObject(dependencies.client, jobKind, job, "same-object");
}

/** Returns the outcome of the find Job or the check Job. */
export function sourceJobOutcome(
  dependencies: ControllerDependencies,
  restore: EtcdRestore,
  purpose: SourceJobPurpose,
): Promise<JobOutcome> {
  const cluster = keyText({ namespace: restore.metadata.namespace, name: restore.spec.clusterName });
  const pods = dependencies.informers.pods.byIndex(BY_CLUSTER, cluster);
  return observeJob(dependencies, findSourceJob(dependencies, restore, purpose), pods);
}

function findSourceJob(
  { informers }: ControllerDependencies,
  { metadata: { name, namespace, uid } }: EtcdRestore,
  purpose: SourceJobPurpose,
): StoredJob | undefined {
  return informers.jobs.get(keyText({ namespace, name: sourceJobName(name, uid, purpose) }));
}
