import type { V1PersistentVolume, V1PersistentVolumeClaim } from "@kubernetes/client-node";
import { join } from "node:path";
import { PROVISIONER, ROAMING_CLASS } from "./cluster-objects.ts";

const CLAIM_PROVISIONER = "volume.kubernetes.io/storage-provisioner";
const SELECTED_NODE = "volume.kubernetes.io/selected-node";
const PROVISIONED_BY = "pv.kubernetes.io/provisioned-by";

/**
 * Returns the name of the volume to create for a claim, or undefined if the claim is not waiting for this provisioner.
 */
export function pendingVolumeName({ metadata, spec }: V1PersistentVolumeClaim): string | undefined {
  const annotations = metadata?.annotations ?? {};
  const isForThisProvisioner =
    annotations[CLAIM_PROVISIONER] === PROVISIONER && annotations[SELECTED_NODE] !== undefined;
  const isPending = spec?.volumeName === undefined && metadata?.deletionTimestamp === undefined;
  return isForThisProvisioner && isPending && metadata?.uid !== undefined ? `pvc-${metadata.uid}` : undefined;
}

/**
 * Returns a volume that is backed by a folder on the node. Its type is `local` and not `hostPath`, so that kubelet
 * applies the pod's fsGroup to the folder, as it does to a cloud disk.
 */
export function volumeFor(claim: V1PersistentVolumeClaim, name: string, folder: string): V1PersistentVolume {
  const node = claim.metadata?.annotations?.[SELECTED_NODE] ?? "";
  // All nodes see the same folder, so only the affinity ties a volume to a node.
  const nodes =
    claim.spec?.storageClassName === ROAMING_CLASS ? { operator: "Exists" } : { operator: "In", values: [node] };
  return {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name, annotations: { [PROVISIONED_BY]: PROVISIONER } },
    spec: {
      accessModes: claim.spec?.accessModes ?? ["ReadWriteOnce"],
      capacity: { storage: claim.spec?.resources?.requests?.["storage"] ?? "1Gi" },
      volumeMode: "Filesystem",
      persistentVolumeReclaimPolicy: "Delete",
      storageClassName: claim.spec?.storageClassName ?? "",
      claimRef: {
        apiVersion: "v1",
        kind: "PersistentVolumeClaim",
        name: claim.metadata?.name ?? "",
        namespace: claim.metadata?.namespace ?? "",
        uid: claim.metadata?.uid ?? "",
      },
      local: { path: join(folder, name) },
      nodeAffinity: {
        required: {
          nodeSelectorTerms: [{ matchExpressions: [{ key: "kubernetes.io/hostname", ...nodes }] }],
        },
      },
    },
  };
}

/** Returns the requested size of a bound claim of this provisioner, if it differs from the claim's capacity. */
export function pendingExpansionSize({ metadata, spec, status }: V1PersistentVolumeClaim): string | undefined {
  const size = spec?.resources?.requests?.["storage"];
  const isProvisionedHere = metadata?.annotations?.[CLAIM_PROVISIONER] === PROVISIONER && status?.phase === "Bound";
  return isProvisionedHere && size !== status.capacity?.["storage"] ? size : undefined;
}

/**
 * Checks whether a volume's claim has been deleted and its data must be deleted too. That requires the reclaim policy
 * Delete, which a user may change to Retain.
 */
export function shouldReclaim({ metadata, spec, status }: V1PersistentVolume): boolean {
  return (
    metadata?.annotations?.[PROVISIONED_BY] === PROVISIONER &&
    spec?.persistentVolumeReclaimPolicy === "Delete" &&
    status?.phase === "Released" &&
    metadata.deletionTimestamp === undefined
  );
}
