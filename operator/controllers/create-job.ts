import { jobKind } from "../kube/kinds.ts";
import { isFault } from "../kube/kube-error.ts";
import type { Job } from "../resources/kubernetes-objects.ts";
import type { StoredJob } from "./backup/backup-job-outcome.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";
import { inheritedFrom } from "../resources/inherited-metadata.ts";
import type { EtcdClusterTemplate } from "../types/cluster/etcd-cluster-spec.ts";
import type { EtcdBackupStore } from "../types/store/etcd-backup-store.ts";
import { requireConsent } from "./store/require-consent.ts";
import { createObject } from "./write-object.ts";

/** What a Job works on. */
export interface JobSubject {
  readonly store: EtcdBackupStore;
  readonly cluster: EtcdClusterTemplate | undefined;
  /** Whether the Job is part of a restore into a new cluster. */
  readonly isForNewCluster?: boolean;
}

/**
 * Creates a Job, or reuses the one that was created before a crash. Returns false if the name is taken by a Job for
 * which `isOwned` is false. Throws a NoConsentError if the store may not send its credentials.
 */
export async function createJob(
  dependencies: ControllerDependencies,
  desired: Job,
  { store, cluster, isForNewCluster }: JobSubject,
  isOwned: (job: StoredJob) => boolean,
): Promise<boolean> {
  const { client, informers } = dependencies;
  await requireConsent(dependencies, store, isForNewCluster);
  try {
    informers.jobs.remember(await createObject({ client }, jobKind, desired, inheritedFrom(cluster, store)));
    return true;
  } catch (error) {
    if (!isFault(error, "AlreadyExists")) throw error;
  }
  const { namespace, name } = desired.metadata;
  const existing = await client.find(jobKind, { namespace, name });
  if (!existing || !isOwned(existing)) return false;
  informers.jobs.remember(existing);
  return true;
}
