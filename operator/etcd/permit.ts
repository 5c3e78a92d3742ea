import type { HexId } from "../types/hex-id.ts";

/**
 * The operator's permission for one pod, identified by its UID, to start a member on its volume. The mode is one of:
 * - `New`: start as the first member of a new cluster.
 * - `Join`: start as a member that the cluster has added.
 * - `Restore`: start with the data that a restore wrote to the volume.
 * - `Adopt`: start as the member that another EtcdCluster left on the volume.
 */
export interface Permit {
  /** The EtcdCluster's UID. After an in-place restore, it is followed by a dot and the restore's UID. */
  readonly clusterUid: string;
  readonly podName: string;
  readonly podUid: string;
  readonly mode: "New" | "Join" | "Restore" | "Adopt";
  /** For `Join`, the ID that the cluster assigned. For `Adopt`, the ID of the member on the volume. */
  readonly memberId?: HexId;
  /** For `Join` and `Adopt`, the ID of the cluster that the member belongs to. */
  readonly etcdClusterId?: HexId;
  /** For `Adopt`, the cluster that the volume has belonged to so far. */
  readonly formerClusterUid?: string;
  readonly initialCluster: readonly { readonly name: string; readonly peerUrls: readonly string[] }[];
  /**
   * The initial cluster token. It equals `clusterUid`, which makes this cluster's IDs differ from those of any other
   * cluster.
   */
  readonly token: string;
  /** The time of issue, as RFC 3339. */
  readonly issuedAt: string;
  /**
   * For `Restore`, when the member refuses all clients but the operator until it is told to admit them: always, or
   * while its data has authentication on.
   */
  readonly holdsClients?: "Always" | "WithAuth";
}

/** A permit with its signature, as it is sent to the pod. */
export interface SignedPermit {
  /** The permit's JSON in base64. These are exactly the bytes that were signed. */
  readonly payload: string;
  /** The ed25519 signature in base64. */
  readonly signature: string;
}
