/** The conditions of a cluster. */
export const CLUSTER_CONDITIONS = {
  Ready: "The cluster matches its spec and is available. helm --wait, Flux and Argo CD wait for this condition.",
  Available: "The cluster serves linearizable reads and writes. Unknown while the operator cannot reach the members.",
  Progressing: "The operator is changing the cluster to match its spec. The message shows what it is waiting for.",
  Degraded: "A member is unhealthy or unreachable, or the cluster needs manual intervention.",
  QuorumHealthy:
    "A majority of the voters is healthy. Unless this is True, the operator removes no member and deletes no volume on its own.",
  RecoveryPossible:
    "The quorum is lost, and the cluster can be rebuilt from a surviving member. The message shows the values to set.",
  BackupReady: "The last backup succeeded, and the store is reachable.",
  SpaceLow: "The database has reached 80% of its quota. The message shows what to set.",
  PolicyApplied:
    "Every member enforces the current spec.limits and spec.audit. A cluster without them lacks this condition.",
  DataDamaged: "A member has found damage in its data. Present only while it is True.",
  UsersMissing: "One of the two sites lacks an EtcdUser that the other has. Present only while it is True.",
  VolumesKept: "A volume that no member uses may hold the last copy of writes. Present only while it is True.",
  MajorityColocated:
    "One node, or one zone of several, runs a majority of the voters. Other clusters lack this condition.",
  StandbyInSync:
    "A member of the standby has every acknowledged write. A cluster without a partner lacks this condition.",
  SwitchoverPossible:
    "The standby can become the primary. In both sites, the message shows the value to set, or the obstacle.",
  FailoverPossible:
    "The standby could serve writes after a failover, if its primary were lost now. In both sites, the message shows any obstacle.",
  Hibernated: "The cluster is scaled to 0, and its data is kept.",
  Paused: "The operator makes no changes to the cluster, because spec.paused is true.",
} as const;

/** The type of a cluster's condition. */
export type ClusterConditionType = keyof typeof CLUSTER_CONDITIONS;
