/** The kinds of Kubernetes object that the operator applies for a cluster. The StatefulSet creates the pods. */
export type ObjectKind =
  | "Secret"
  | "ServiceAccount"
  | "Service"
  | "ConfigMap"
  | "NetworkPolicy"
  | "PodDisruptionBudget"
  | "StatefulSet"
  /** The label by which the client Service selects a pod. */
  | "Pod"
  | "PersistentVolumeClaim"
  /** The entries of `spec.inheritedMetadata` on the existing objects of one kind. */
  | "InheritedMetadata"
  /** The references by which the claims own the certificate Secrets. */
  | "SecretOwners"
  /** A claim that the StatefulSet would create without those entries. */
  | "NewClaim"
  /**
   * The annotations of a claim. They are applied separately from its size, so that a refused expansion does not block
   * them.
   */
  | "ClaimRecord";
