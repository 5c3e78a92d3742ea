import { jobKind } from "../kube/kinds.ts";
import { isFault } from "../kube/kube-error.ts";
import type { Job } from "../resources/kubernetes-objects.ts";
import type { StoredJob } from "./backup/backup-job-outcome.ts";
import type { ControllerWorld } from "./controller-world.ts";

/** Makes a Job; one that was made before a crash is taken as it is. False: there is one of that name that is not ours. */
export async function createJob(
  { client, informers }: Pick<ControllerWorld, "client" | "informers">,
  wanted: Job,
  isOurs: (job: StoredJob) => boolean,
): Promise<boolean> {
  try {
    informers.jobs.remember(await client.create(jobKind, wanted));
    return true;
  } catch (error) {
    if (!isFault(error, "AlreadyExists")) throw error;
  }
  const { namespace, name } = wanted.metadata;
  const there = await client.find(jobKind, { namespace, name });
  if (!there || !isOurs(there)) return false;
  informers.jobs.remember(there);
  return true;
}
