/** An operator upgrade as one cluster sees it: its pods need a rolling update, and so may those of other clusters. */
export interface Upgrade {
  /** `namespace/name` of the cluster that is looked at. */
  readonly key: string;
  /** All clusters that may be rolled: not those that are paused or about to go. */
  readonly fleet: readonly FleetCluster[];
}

/** A cluster, as far as an upgrade of the operator is concerned. */
export interface FleetCluster {
  /** `namespace/name`. */
  readonly key: string;
  /** Who wants another pod template than the StatefulSet has: its own spec, or only the operator. */
  readonly change: "None" | "Spec" | "Operator";
  /** Who changed the template last. */
  readonly lastChange: "Spec" | "Operator";
  /** Whether `status.operation` is a rollout. */
  readonly isRolling: boolean;
  readonly pods: readonly { readonly upToDate: boolean; readonly ready: boolean }[];
  readonly isHealthy: boolean;
  /** Whether its status says that it does not get on: something is refused, the quorum is lost, a member is ill. */
  readonly isStuck: boolean;
}
