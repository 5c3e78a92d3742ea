import type { LimitRule } from "../types/limit-range.ts";

/** The operator's own settings that affect the objects and pods that it creates. */
export interface Platform {
  /** The operator's own image, which the Jobs and, by default, the members also run. */
  readonly image: string;
  /** The operator's own version, which the members run unless their spec sets another. */
  readonly version: string;
  /**
   * The namespace of the operator's pod, from which it connects to the members. Undefined if the operator runs outside
   * Kubernetes.
   */
  readonly podNamespace: string | undefined;
  /** Whether an admission controller assigns the pods' user and group IDs, as on OpenShift. */
  readonly assignsUserIds?: boolean;
  /** The DNS domain of the Kubernetes cluster. Defaults to cluster.local. */
  readonly clusterDomain?: string;
  /**
   * The public key that verifies permits, as 32 bytes in base64. A permit is the operator's signed permission for a pod
   * to start a member.
   */
  readonly permitPublicKey: string;
  /** For a Job or an archiver, the rules of the LimitRanges in its namespace. */
  readonly limitRules?: readonly LimitRule[];
}
