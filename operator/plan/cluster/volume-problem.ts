import { claimName, podName } from "../../types/names.ts";
import type { Observation, Pod, Waiting } from "./observation.ts";

/**
 * Describes a volume that cannot be mounted. Only the user can tell whether a local disk is lost: a Node that was
 * created again under its old name may have kept it.
 */
export function mountFailureMessage(
  observation: Observation,
  { name, ordinal, mountFailure }: Pod,
): string | undefined {
  if (!mountFailure) return undefined;
  const node = observation.claims.find((claim) => claim.ordinal === ordinal)?.node;
  if (!mountFailure.isOfData || !node) return `${name} cannot mount a volume (${mountFailure.report})`;
  const problem = `${name} cannot mount its volume on the node ${node.name} (${mountFailure.report})`;
  // Without a quorum, no member can be replaced.
  if (!observation.members) return problem;
  const warning = keepDiskAdvice(observation);
  if (warning !== undefined) return `${problem}: ${warning}`;
  return `${problem}: if that disk is lost, for example because the node was re-created, run ${deleteDiskCommand(observation, ordinal)}`;
}

/** Describes a volume that holds data which is not the pod's own. */
export function foreignVolumeMessage(observation: Observation, { name, ordinal }: Pod, process: Waiting): string {
  const { memberId, ownerClusterId: clusterId, former, message } = process;
  const { members, recorded, cluster } = observation;
  const detail = message === undefined ? "" : ` (${message})`;
  if (former || (clusterId !== undefined && clusterId !== recorded.clusterId))
    return `${name} has a volume from another cluster${detail}`;
  const owner = members?.find(({ id }) => id === memberId);
  if (clusterId !== undefined && memberId !== undefined && members && !owner) {
    const remedy = `erase that volume or delete its PersistentVolume, and run ${deleteDiskCommand(observation, ordinal)}`;
    return `${name} has the old volume of member ${memberId}, which was removed from this cluster: ${remedy}`;
  }
  if (owner?.ordinal === undefined || owner.ordinal === ordinal)
    return `${name} has a volume that is not its own${detail}`;
  const ownerName = podName(cluster.name, owner.ordinal);
  return `${name} has the volume of ${ownerName}, which is still a member: bind it to the PVC ${claimName(cluster.name, owner.ordinal)}`;
}

/** Warns against deleting a volume that is out of reach, if it may hold the only intact copy. */
export function keepDiskAdvice({ pods }: Observation): string | undefined {
  const serving = pods.flatMap(({ process }) =>
    process.kind === "Running" && process.healthy && !process.isLearner ? [process] : [],
  );
  return serving.length > 0 && serving.every(({ damage = [] }) => damage.length > 0)
    ? "keep its PVC and bring its disk back, because every healthy voter has damaged data"
    : undefined;
}

/** Returns the command that gives a member a new volume, in quotes. */
export function deleteDiskCommand({ cluster: { name } }: Observation, ordinal: number): string {
  return `"kubectl delete pvc/${claimName(name, ordinal)} pod/${podName(name, ordinal)} --wait=false"`;
}
