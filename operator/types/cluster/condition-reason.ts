/**
 * Every reason that a condition of a cluster can have, and what it means. They are part of the API: alerts and scripts
 * compare them, so a reason is never renamed and never changes its meaning.
 */
export const CLUSTER_REASONS = {
  ClusterAvailable: "the cluster serves reads and writes",
  NoLeader: "the cluster has no leader",
  QuorumLost: "no majority of the voters is healthy",
  SurvivorFound: "the quorum is lost, and a surviving member has its data",
  NoSurvivor: "the quorum is lost, and no member reports its data",
  Recovering:
    "the cluster is being rebuilt from the member in spec.recovery, after a backup of every member and volume",
  RecoveryBlocked: "the recovery in spec.recovery cannot start; no data was changed",
  QuorumHealthy: "a majority of the voters is healthy",
  LoginRequired:
    "authentication is enabled and the operator cannot log in, so it makes no changes until TLS is enabled",
  ChangingAuthentication: "authentication is being enabled or disabled, or is waiting for all members to require TLS",
  TlsNeeded:
    "authentication is enabled or requested, but spec.tls does not provide the TLS that the operator needs to log in",
  NotFounded: "the cluster is not bootstrapped yet",
  Bootstrapping: "the first member is being started",
  RestoringVolume: "a backup is being restored to the first member's volume",
  RestoreFailed: "the backup could not be restored to the first member's volume; the operator retries",
  BootstrapInterrupted: "the first pod was lost during bootstrap, and a second bootstrap could split the cluster",
  Adopting: "the cluster is adopting the members that a deleted EtcdCluster of the same name left behind",
  AdoptionBlocked: "the volumes in spec.bootstrap.adopt do not exist, or a majority of their members is not running",
  TakingOver: "the members are replacing those of a running etcd",
  TakeOverHolding: "the members have joined a running etcd, and wait for spec.bootstrap.takeOver.goal",
  TakeOverBlocked: "a takeover cannot begin or continue without manual intervention",
  GivingBack: "the members are leaving the etcd that they had joined",
  GivenBack: "the members have left the etcd that they had joined",
  AsWanted: "the cluster matches its spec",
  ScalingUp: "members are being added",
  ScalingDown: "members are being removed",
  LearnerCatchingUp: "a learner is catching up with the leader",
  LearnerStuck: "a learner did not catch up in time and was removed",
  WaitingForPod: "a pod does not exist or does not respond yet",
  MembershipBlocked: "a membership change has to wait",
  ReplacingMember: "a member whose disk is lost is being replaced",
  RenewingVolume: "a member is being replaced to give it a new volume",
  RenewalBlocked: "a volume has to be replaced, and that needs manual intervention",
  ExpandingVolumes: "a volume is smaller than the spec asks for, and the operator waits for its expansion",
  ExpansionStalled: "the expansion of a volume has failed, or has made no progress for five minutes",
  RolloutInProgress: "outdated pods are being restarted one at a time",
  UpgradeWaiting: "the operator was upgraded, and is restarting another cluster first",
  RolloutBlocked: "a restart has to wait, because it would lose the quorum or a disk, or would stop the writes",
  RolloutStalled: "a restarted pod has not become healthy, so no other pod is restarted",
  Hibernating: "the cluster is being scaled to 0",
  Hibernated: "the cluster is scaled to 0, and its data is kept",
  Resuming: "the cluster is resuming from hibernation",
  Running: "the cluster is not scaled to 0",
  Paused: "spec.paused is true, so the operator makes no changes",
  NotPaused: "spec.paused is false",
  Deleting: "the cluster is being deleted",
  FinalBackup: "the final backup of a deleted cluster is in progress",
  FinalBackupFailed: "the final backup failed, so the PVCs are kept",
  AllMembersHealthy: "every member is healthy",
  MemberUnhealthy: "a member does not respond, or reports errors",
  ForeignVolume: "a pod has a volume that belongs to another cluster or pod",
  ForeignMember: "the member list contains a member that is not a pod of this cluster",
  RemovedMember: "a pod holds the data of a member that was removed",
  ClusterIDMismatch: "a member belongs to another cluster than the others",
  NoSpace:
    "a member's database has reached spec.server.quotaBackendBytes or the memory limit of its key index, so writes are rejected",
  EnoughSpace: "the database uses less than 80% of its quota",
  QuotaAlmostReached: "the database has reached 80% of its quota, and the quota does not grow, or not in time",
  VolumesGrowing: "the database has reached 80% of its quota, and spec.storage.autoGrow expands the volumes",
  PolicyLoaded: "the members have the current limits and audit rules",
  QuotasOvercommitted: "the members have the current policy, but its byte quotas add up to more than the cluster's",
  UsersUnidentified: "the members have the current policy, but it names users, and no call has one without TLS",
  PolicyPending: "a member does not have the current policy yet, or has not reported it",
  PolicyInvalid: "spec.limits or spec.audit has a mistake, so the members do not receive them",
  PolicyRejected: "a member rejects its policy file, and keeps its previous policy",
  PolicyUnsupported: "the members' image cannot enforce a policy",
  StepFailed: "a step failed; the operator retries",
  ApplyingObjects: "the cluster's objects are being created or updated",
  ObjectRefused:
    "the API server rejects a change to one of the cluster's objects, or a user-provided Secret is unusable; the operator retries",
  ForeignObject:
    "an object that the cluster needs already exists and has another owner; the operator leaves it unchanged",
  NoBackupYet: "no backup has been taken yet",
  BackupSucceeded: "the last backup succeeded",
  BackupFailed: "the last backup failed",
  StoreUnreachable: "the backup store does not respond",
  StoreRefused: "the backup store rejects the credentials",
} as const;

/** The reason of a cluster's condition. */
export type ClusterReason = keyof typeof CLUSTER_REASONS;

/**
 * The phrase that a condition's message contains while all pod restarts are waiting for a volume expansion. The kubectl
 * plugin searches for this phrase.
 */
export const RESTARTS_DELAYED_TEXT = "and no pod is restarted meanwhile";
