import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { BackupSource } from "./backup-source.ts";
import { lastClusterId, replacementOf } from "../../types/cluster/seeding-schema.ts";

/** The member's volume from which a backup reads. */
export interface MemberVolume {
  /** The name of its member's pod. */
  readonly member: string;
  /**
   * The name of the PersistentVolumeClaim. Undefined if the cluster has no such claim, or if the claim is being
   * deleted.
   */
  readonly claim: string | undefined;
  /** Whether a pod may run a member on the volume. The pod of a kept copy only waits. */
  readonly hasPod: boolean;
  /** Whether the data may be an earlier EtcdCluster's, so that only the volume itself knows its cluster ID. */
  readonly mayBeRetained?: boolean;
}

/**
 * Decides whether a backup may read a member's volume directly. The Job must never block a member, so the volume is
 * available only while its member has no pod, or while it is a kept copy.
 */
export function volumeSource(
  cluster: EtcdCluster | undefined,
  { member, claim, hasPod, mayBeRetained }: MemberVolume,
): BackupSource {
  const clusterId =
    lastClusterId(cluster?.status) ?? (mayBeRetained || replacementOf(cluster?.status) ? "" : undefined);
  if (!cluster || clusterId === undefined || claim === undefined)
    return {
      kind: "Unavailable",
      reason: "VolumeUnreachable",
      message: `cannot read the volume of ${member}: its PVC or EtcdCluster does not exist, or the cluster is not bootstrapped`,
    };
  if (hasPod) {
    const message = `${member} has a pod, so its volume cannot be read: hibernate the cluster first`;
    return { kind: "Unavailable", reason: "VolumeInUse", message };
  }
  return {
    kind: "Ready",
    clusterUid: cluster.metadata.uid,
    clusterId,
    member,
    endpoints: [],
    allowWithoutQuorum: true,
    claim,
  };
}
