/** The kinds of a cluster's objects, beside its pods. */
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
  /** The annotations of a claim. They are apart from its size, so that a refused expansion does not block them. */
  | "ClaimRecord";
