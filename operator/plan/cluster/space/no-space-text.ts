import type { MemberSpace } from "../../../types/cluster/running-member.ts";
import type { Observation, Pod } from "../observation.ts";

/** Describes the cause of the NOSPACE alarm that `alarmedPod` reports, and the remedy. */
export function noSpaceText({ cluster, pods }: Observation, alarmedPod: Pod): string {
  const outOfMemory = pods.find((pod) => spaceOf(pod)?.isMemoryFull === true);
  if (outOfMemory)
    return `the key index of ${outOfMemory.name} has reached its memory limit: increase spec.resources.limits.memory, revoke leases, or delete keys and compact, then run etcdctl alarm disarm`;
  const failed = pods.find((pod) => spaceOf(pod)?.hasDefragmentationFailed === true);
  if (failed)
    return `the database has reached its quota, and the defragmentation of ${failed.name} failed: check its log and its free disk space`;
  if (cluster.defragment === "Automatic" && spaceOf(alarmedPod))
    return "the database has reached its quota: delete keys and compact, or increase the quota, until the data is below 90% of it; the operator then defragments the members and disarms the alarm";
  return `${alarmedPod.name} has reached spec.server.quotaBackendBytes or the memory limit of its key index: compact and defragment, or increase the quota or the memory, then run etcdctl alarm disarm`;
}

function spaceOf({ process }: Pod): MemberSpace | undefined {
  return process.kind === "Running" ? process.space : undefined;
}
