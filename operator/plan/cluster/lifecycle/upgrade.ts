/**
 * The state of an operator upgrade, as observed for one cluster. That cluster's pods need a rolling update, and the
 * pods of other clusters may need one too.
 */
export interface Upgrade {
  /** The `namespace/name` of the cluster that is being reconciled. */
  readonly key: string;
  /**
   * All clusters that are eligible for a rolling update. Paused clusters and those that are being deleted are excluded.
   */
  readonly fleet: readonly FleetCluster[];
}

/** The state of a cluster that determines its place in an operator upgrade. */
export interface FleetCluster {
  /** `namespace/name`. */
  readonly key: string;
  /**
   * Why the desired pod template differs from the StatefulSet's: the cluster's spec changed, or only the operator did.
   */
  readonly change: "None" | "Spec" | "Operator";
  /** The cause of the last template change. */
  readonly lastChange: "Spec" | "Operator";
  /** Whether `status.operation` is a rollout. */
  readonly isRolling: boolean;
  readonly pods: readonly { readonly upToDate: boolean; readonly ready: boolean }[];
  readonly isHealthy: boolean;
  /**
   * Whether the status shows that the cluster cannot make progress, for example because of a refused step, a lost
   * quorum or an unhealthy member.
   */
  readonly isStuck: boolean;
}
