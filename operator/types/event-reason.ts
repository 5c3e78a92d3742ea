/** The meaning of an event, and whether it needs an administrator's attention. */
interface EventKind {
  readonly type: "Normal" | "Warning";
  readonly meaning: string;
}

/**
 * Every reason that an event of the operator can have. They are part of the API: alerts depend on them, so a reason is
 * never renamed and never changes its meaning.
 *
 * A takeover is the replacement of a running etcd's members by those of an EtcdCluster. A rehearsal is a test restore
 * of a backup. A renewal is the replacement of members to give them new volumes.
 */
export const EVENT_REASONS = {
  // Objects of any kind.
  ConditionChanged: { type: "Normal", meaning: "the status or reason of a condition changed" },
  ActionNeeded: { type: "Warning", meaning: "a condition needs manual intervention" },

  // Cluster lifecycle.
  ClusterCreated: { type: "Normal", meaning: "the cluster's objects were created" },
  TakeOverStarted: { type: "Normal", meaning: "a running etcd has passed the checks of a takeover" },
  TakeOverEnded: { type: "Normal", meaning: "a takeover has finished or given back" },
  SwitchedOver: { type: "Normal", meaning: "this standby has become the primary" },
  SeedGranted: { type: "Normal", meaning: "the first pod was permitted to bootstrap the cluster" },
  ClusterFounded: { type: "Normal", meaning: "the first member is running, and the cluster ID is recorded" },
  ClusterAvailable: { type: "Normal", meaning: "the cluster serves reads and writes" },
  ClusterUnavailable: { type: "Warning", meaning: "the cluster does not serve reads and writes" },
  Hibernated: { type: "Normal", meaning: "the cluster was scaled to 0, and its data is kept" },
  Resumed: { type: "Normal", meaning: "the cluster resumed from hibernation" },
  Paused: { type: "Normal", meaning: "spec.paused is true, so the operator makes no changes" },
  Unpaused: { type: "Normal", meaning: "spec.paused is false" },
  EvenSize: { type: "Warning", meaning: "an even number of members tolerates no more failures than one member fewer" },
  // Membership.
  ScalingUp: { type: "Normal", meaning: "a scale-up started" },
  ScalingDown: { type: "Normal", meaning: "a scale-down started" },
  LearnerAdded: { type: "Normal", meaning: "a learner was added" },
  JoinGranted: { type: "Normal", meaning: "a pod was permitted to join" },
  MemberAdded: { type: "Normal", meaning: "a member became a voter" },
  LeaderMoved: { type: "Normal", meaning: "leadership was transferred, because the leader has to stop" },
  MemberAdopted: { type: "Normal", meaning: "a member that a deleted EtcdCluster left behind was adopted" },
  ObjectsAdopted: { type: "Normal", meaning: "the objects that an earlier EtcdCluster left behind were adopted" },
  TlsChanged: {
    type: "Warning",
    meaning: "the CA is being replaced, or an adopted cluster may have another CA or TLS mode than its clients expect",
  },
  MemberRemoved: { type: "Normal", meaning: "a member was removed" },
  ReplaceStarted: { type: "Normal", meaning: "a learner was added to replace a member that lost its disk" },
  MemberReplaced: { type: "Normal", meaning: "a new member replaced the member that lost its disk" },
  LearnerStuck: { type: "Warning", meaning: "a learner did not catch up in time and was removed" },
  PodDeleted: { type: "Normal", meaning: "a pod was deleted" },
  ClaimDeleted: { type: "Normal", meaning: "the PVC of a removed or replaced member was deleted" },
  // Disk space.
  DefragmentationStarted: { type: "Normal", meaning: "the operator started to defragment a member" },
  AlarmDisarmed: {
    type: "Normal",
    meaning: "the operator disarmed the NOSPACE alarm, or a former member's CORRUPT alarm",
  },
  VolumesGrowing: { type: "Normal", meaning: "the operator is expanding the volumes because of spec.storage.autoGrow" },
  ExpansionStalled: { type: "Warning", meaning: "the expansion of a volume has failed or makes no progress" },
  RenewalStarted: { type: "Normal", meaning: "the operator started to replace volumes" },
  RenewalBlocked: { type: "Warning", meaning: "a volume has to be replaced, and that needs manual intervention" },
  StatefulSetReplaced: { type: "Normal", meaning: "the StatefulSet is re-created with another claim template" },
  // Failures.
  QuorumLost: {
    type: "Warning",
    meaning: "no majority of the voters is healthy; the operator removes no member and deletes no volume",
  },
  LoginRequired: { type: "Warning", meaning: "authentication is enabled, and the operator cannot log in" },
  ClientsAdmitted: { type: "Normal", meaning: "restored data has the right users, and serves its clients" },
  UsersRemoved: { type: "Warning", meaning: "restored data had users whose EtcdUsers are gone or cannot be applied" },
  AuthenticationEnabled: { type: "Normal", meaning: "the operator enabled authentication" },
  AuthenticationDisabled: { type: "Normal", meaning: "the operator disabled authentication" },
  StandbyWithoutPrimary: { type: "Warning", meaning: "a primary that has a standby is being hibernated" },
  Recovering: { type: "Warning", meaning: "the cluster is being rebuilt from the member in spec.recovery" },
  RecoveryBlocked: { type: "Warning", meaning: "the recovery in spec.recovery cannot start; no data was changed" },
  VolumeNotBackedUp: { type: "Warning", meaning: "the volume of a stopped member is unreadable or unreachable" },
  QuorumRestored: { type: "Normal", meaning: "a majority of the voters is healthy again" },
  MemberUnhealthy: { type: "Warning", meaning: "a member does not respond, or reports errors" },
  MembersUnreachable: { type: "Warning", meaning: "the operator cannot reach members whose pods are ready" },
  MemberImpaired: { type: "Warning", meaning: "a member is cut off or its disk has stalled" },
  DataDamaged: { type: "Warning", meaning: "a member has found damage in its data" },
  VerificationStarted: { type: "Normal", meaning: "a member verifies its data, before a damaged member is replaced" },
  NodeUnreachable: { type: "Warning", meaning: "the node of a member has stopped reporting to Kubernetes" },
  NodeGone: { type: "Warning", meaning: "the Node of a member's pod or volume no longer exists" },
  MajorityColocated: { type: "Warning", meaning: "one node, or one zone of several, runs a majority of the voters" },
  DiskLost: { type: "Warning", meaning: "a member came back without its data" },
  ForeignVolume: {
    type: "Warning",
    meaning: "a pod has a volume that belongs to another cluster or pod; the operator leaves it unchanged",
  },
  BootstrapInterrupted: {
    type: "Warning",
    meaning: "the first pod was lost during bootstrap, which needs manual intervention",
  },
  AdoptionBlocked: {
    type: "Warning",
    meaning: "the volumes in spec.bootstrap.adopt do not exist, or a majority of their members is not running",
  },
  ForeignMember: { type: "Warning", meaning: "the member list contains a member that is not a pod of this cluster" },
  ClusterIDMismatch: { type: "Warning", meaning: "a member belongs to another cluster than the others" },
  StepFailed: { type: "Warning", meaning: "a step failed; the operator retries" },
  ObjectRefused: {
    type: "Warning",
    meaning: "the API server rejects a change to one of the cluster's objects; the operator retries",
  },
  ForeignObject: {
    type: "Warning",
    meaning: "an object that the cluster needs already exists and has another owner; the operator leaves it unchanged",
  },
  // Pod template changes.
  RolloutStarted: { type: "Normal", meaning: "a rolling restart of outdated pods started" },
  RolloutStalled: { type: "Warning", meaning: "a restarted pod has not become healthy, so no other pod is restarted" },
  RolloutCompleted: { type: "Normal", meaning: "all pods run the current pod template" },
  // Backups and restores.
  BackupStarted: { type: "Normal", meaning: "a backup started" },
  BackupCompleted: { type: "Normal", meaning: "a backup is stored" },
  BackupVerified: { type: "Normal", meaning: "a backup was read back and is intact" },
  BackupRecognized: { type: "Normal", meaning: "an EtcdBackup is a copy of a finished one, and keeps its result" },
  BackupFailed: { type: "Warning", meaning: "a backup failed" },
  BackupSkipped: {
    type: "Warning",
    meaning: "a scheduled backup was skipped, because another is running or its deadline has passed",
  },
  BackupDestinationChanged: {
    type: "Warning",
    meaning: "backups go to another place or through another proxy, or their encryption has changed",
  },
  ArchiveGap: { type: "Warning", meaning: "the archive lacks revisions, because of a compaction or a lost segment" },
  RehearsalPassed: { type: "Normal", meaning: "a rehearsal restored a backup, and a member served it" },
  RehearsalFailed: { type: "Warning", meaning: "a rehearsal did not pass" },
  BackupDeleted: { type: "Normal", meaning: "a backup was deleted because of the schedule's retention" },
  FinalBackupStarted: { type: "Normal", meaning: "the final backup of a deleted cluster started" },
  RestoreStarted: { type: "Normal", meaning: "a restore started" },
  BackupFound: { type: "Normal", meaning: "a restore has found the newest backup of a cluster" },
  RestoreCompleted: { type: "Normal", meaning: "the restored cluster is complete" },
  AlreadyRestored: {
    type: "Warning",
    meaning: "an in-place restore of this name has completed before; nothing was done",
  },
  RestoreFailed: { type: "Warning", meaning: "a restore failed" },
  // Users.
  UserReady: { type: "Normal", meaning: "the user matches its spec, and its Secret exists" },
  UserRefused: {
    type: "Warning",
    meaning: "the user of an EtcdUser cannot be created, which needs manual intervention",
  },
  UserRepaired: {
    type: "Warning",
    meaning: "the operator reverted an external change to a user or its role",
  },
  // Deletion.
  DeletionStarted: { type: "Normal", meaning: "the cluster is being deleted according to its deletionPolicy" },
  FinalBackupFailed: { type: "Warning", meaning: "the final backup failed, so the PVCs are kept" },
  DeletionBlocked: { type: "Warning", meaning: "a deletion is blocked, for the reason in the message" },
} as const satisfies Readonly<Record<string, EventKind>>;

/** The reason of an event. */
export type EventReason = keyof typeof EVENT_REASONS;
