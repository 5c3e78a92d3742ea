import { jobKind } from "../kube/kinds.ts";
import { isFault } from "../kube/kube-error.ts";
import type { Job } from "../resources/kubernetes-objects.ts";
import type { StoredJob } from "./backup/backup-job-outcome.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";
import type { Inherited } from "../resources/inherited-metadata.ts";
import { createObject } from "./write-object.ts";

/**
 * Creates a Job, or reuses the one that was created before a crash. Returns false if the name is taken by a Job for
 * which `isOwned` is false.
 */
export async function createJob(
  { client, informers }: Pick<ControllerDependencies, "client" | "informers">,
  desired: Job,
  inherited: Inherited,
  isOwned: (job: StoredJob) => boolean,
): Promise<boolean> {
  try {
    informers.jobs.remember(await createObject({ client }, jobKind, desired, inherited));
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
