import type { SnapshotVerdict } from "../../types/backup/snapshot-verdict.ts";
import type { MemberStatus } from "../../types/cluster/etcd-cluster-status.ts";
import type { FaultReport } from "../../types/cluster/fault-report.ts";
import type { ProgressReport } from "../../types/cluster/member-progress.ts";
import type { Seeding } from "../../types/cluster/seeding-schema.ts";
import type { HexId } from "../../types/hex-id.ts";
import type { DefragmentMode } from "../../types/cluster-spec/maintenance-schema.ts";
import type { PeerCheck, PromotionReport, RunningMember } from "../../types/cluster/running-member.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import type { CaRotation } from "../tls/ca-rotation.ts";
import type { JobOutcome } from "../backup/job-outcome.ts";
import type { Expansion, UnboundClaim } from "./storage/claim-state.ts";
import type { ObjectKind } from "./object-kind.ts";
import type { ObservedNode, Topology } from "./observed-node.ts";
import type { ObservedPolicy } from "./observed-policy.ts";
import type { Operation } from "./operation.ts";
import type { Refusal } from "./refusal.ts";
import type { Upgrade } from "./lifecycle/upgrade.ts";
import type { SourceMember, TakeOver } from "./takeover/observed-takeover.ts";
import type { Partner } from "./partner/observed-partner.ts";
import type { Recovery, Replacement, RestoreRequest, SavedData } from "./seeding/replacement.ts";

/**
 * The observed state of one EtcdCluster, and the only input of `plan`.
 *
 * Kubernetes objects may be as stale as the informer's cache. `members` and each pod's `process` are queried for every
 * observation. A value that could not be read is marked as unknown (`members` is undefined, a process is Unreachable)
 * and is never guessed.
 */
export interface Observation {
  readonly nowMs: number;
  readonly cluster: Cluster;
  readonly recorded: RecordedState;
  /** Undefined until the StatefulSet exists. */
  readonly statefulSet: StatefulSet | undefined;
  readonly pods: readonly Pod[];
  readonly claims: readonly Claim[];
  /** The member list from a linearizable read. Undefined if no member could confirm it with a quorum. */
  readonly members: readonly Member[] | undefined;
  /** The cluster's Kubernetes objects other than its pods, in the order in which they are created. */
  readonly objects: readonly ClusterObject[];
  /** Objects that an earlier EtcdCluster of this name left behind, as `Kind name`. */
  readonly orphanedObjects?: readonly string[];
  /** The steps that the API server refused recently. */
  readonly refusals: readonly Refusal[];
  /** Set if the pod template has to change only because the operator was upgraded. */
  readonly upgrade?: Upgrade;
  /** Set while a cluster that bootstraps from a backup has no cluster ID. */
  readonly seedRestore?: SeedRestore;
  readonly restoreRequest?: RestoreRequest;
  /** `status.seeding`. */
  readonly seeding?: Seeding;
  /** Set if that seeding replaces the cluster's data. */
  readonly replacement?: Replacement;
  readonly savedData?: SavedData;
  /** `spec.recovery`. */
  readonly recovery?: Recovery;
  /** Set during a takeover, in which this cluster's members join a running etcd to replace its members. */
  readonly takeOver?: TakeOver;
  readonly partner?: Partner;
  readonly policy?: ObservedPolicy;
  readonly topology?: Topology;
}

/** The progress of restoring a backup into the volume of the seed, which is the first member of a new cluster. */
export interface SeedRestore {
  /** The EtcdBackupStore that holds the backup. */
  readonly store: string;
  readonly hasStore: boolean;
  /** Why the Job could not hold the snapshot, or the members could not open its result, with the remedy. */
  readonly problem?: string;
  readonly job: JobOutcome;
}

/** The EtcdCluster's desired state, and the other information about it that planning needs. */
export interface Cluster {
  readonly name: string;
  readonly uid: string;
  readonly generation: number;
  /** `spec.replicas`. 0 hibernates the cluster. */
  readonly desired: number;
  readonly paused: boolean;
  /** Whether the EtcdCluster has the operator's finalizer. No object is created for it until it does. */
  readonly hasFinalizer: boolean;
  /** The addresses at which clients outside Kubernetes reach the members. */
  readonly outside?: readonly { readonly host: string; readonly port: number }[];
  /** Set while a member runs the spec's image, unless that is the operator's. */
  readonly pinnedImage?: { readonly name: string; readonly dataFormat: number };
  readonly tls: ObservedTls;
  /** Set if planning needs to know whether authentication is enabled. */
  readonly auth?: Authentication;
  readonly defragment?: DefragmentMode;
  /** `spec.storage.autoGrow.limit`. */
  readonly autoGrowLimit?: string;
  /** `spec.autoReplace.nodeGoneFor`. */
  readonly nodeGoneForMs?: number;
  /** `spec.autoReplace.damagedData`. */
  readonly replacesDamaged?: boolean;
  readonly hasAutoCompaction?: boolean;
  /**
   * Whether `spec.storage.renewal` is Automatic. A renewal replaces the members one at a time to give them new volumes.
   */
  readonly renewsVolumes?: boolean;
  /** The quota that the requested volume size allows. Set only while a volume has to be replaced. */
  readonly newQuotaBytes?: number;
  /** The UID of the deleted EtcdCluster whose volumes this one adopts. */
  readonly adopt?: string;
  /** `spec.ignoreSuccessor`. */
  readonly ignoredSuccessor?: HexId;
  /** Set once the EtcdCluster has a deletion timestamp. */
  readonly deletion?: Deletion;
}

/** The cluster's current TLS state or, while it has no members, the state that they will start with. */
export interface ObservedTls {
  readonly mode: TlsMode;
  /** Whether pods created from now on use certificates. */
  readonly newPodsUseTls?: boolean;
  /** The earliest renewal and expiry times among the certificates. Undefined while there is no certificate. */
  readonly renewalMs?: number;
  readonly expiryMs?: number;
  readonly authorityChange?: CaRotation;
  /** A message about what an adoption changed for clients. */
  readonly notice?: string;
}

/** The desired and the observed state of etcd authentication. */
export interface Authentication {
  /** `spec.auth.enabled`. If it is undefined, the operator leaves authentication as it is. */
  readonly desired?: boolean;
  /** Undefined if no member could be queried. */
  readonly isEnabled?: boolean;
  /**
   * Whether the members keep TLS although the spec disables it, because authentication needs TLS and the spec does not
   * disable authentication.
   */
  readonly keepsTls: boolean;
  /**
   * Whether authentication is requested while TLS is not required. Only the user can tell whether all clients can use
   * TLS.
   */
  readonly lacksTls?: boolean;
  /** Whether `desired` may be a standby's setting, which must not be applied before it has matched the primary's data. */
  readonly isFromStandby?: boolean;
  /** An EtcdUser whose user does not match its spec yet. Enabling authentication would lock its application out. */
  readonly unreadyUser?: string;
  /** Whether the status records restored data whose users have yet to be corrected. */
  readonly isAccessPending?: boolean;
}

/** The state of an EtcdCluster's deletion. */
export interface Deletion {
  readonly policy: "Retain" | "Delete" | "SnapshotThenDelete";
  /** The deletion timestamp. */
  readonly startedMs: number;
  /** Whether it was deleted with `--cascade=orphan`. */
  readonly isOrphaning?: boolean;
  /** Whether Kubernetes deletes its objects first. */
  readonly isForeground?: boolean;
  /** The backups that were requested to compare the members' volumes. */
  readonly volumeBackups: readonly DeletionBackup[];
  /** The final backup, once it is requested. */
  readonly finalBackup?: DeletionBackup;
}

/** An EtcdBackup of one volume of a cluster that is being deleted. */
export interface DeletionBackup {
  readonly name: string;
  /** Set while its Job reports progress. That Job's own deadline then limits the wait. */
  readonly hasProgress?: true;
  /** Undefined if the backup names no pod of this cluster. */
  readonly ordinal: number | undefined;
  /** Blocked means that the backup's Job cannot be created, or cannot create a pod. */
  readonly state: SnapshotVerdict | "Blocked";
  readonly createdMs: number;
  readonly terminating: boolean;
  /** The term and index of the last log entry in the backup. Both are 0 until the snapshot is stored. */
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly message: string;
}

/** One of the cluster's Kubernetes objects, compared with its desired state. */
export interface ClusterObject {
  readonly kind: ObjectKind;
  readonly name: string;
  /**
   * - Missing: no such object belongs to the cluster.
   * - Unwanted: the object exists and should not.
   * - Unconfirmed: the object looks correct, but this operator has not applied it yet and may have to remove fields
   *   that an older operator wrote.
   * - Aging: a certificate that is still valid and is due for renewal.
   */
  readonly state: "AsWanted" | "Missing" | "Different" | "Unwanted" | "Unconfirmed" | "Aging";
  /** For a Secret: the number of pods that can be created while the Secret is missing. */
  readonly maxPodsIfMissing?: number;
}

/** The state that the operator records in the status before it acts, so that the state survives an operator restart. */
export interface RecordedState {
  /** `status.clusterID`. Once it is set, only an in-place restore changes it. */
  readonly clusterId?: HexId;
  /** `status.operation`. */
  readonly operation?: Operation;
  /** `status.quorumLostAt`. */
  readonly quorumLostAt?: string;
  /** `status.oldCopyUID`. */
  readonly oldCopyUid?: string;
  /** `status.highestRevision`. */
  readonly highestRevision?: number;
  /** `status.voters`. */
  readonly voters?: number;
  /** `status.learners`. */
  readonly learners?: number;
  /** The time at which the Ready condition became False. */
  readonly unreadySinceMs?: number;
  /** `status.autoGrowSize`. */
  readonly autoGrowSize?: string;
  /** `status.members`, the only source of information about members that have stopped responding. */
  readonly members?: readonly MemberStatus[];
}

/** The cluster's StatefulSet, with the limits in its pod template. */
export interface StatefulSet extends MemberLimits {
  /** `spec.replicas`. */
  readonly replicas: number;
  /**
   * Whether the StatefulSet controller has seen the current template. Until then, a pod's `upToDate` is meaningless.
   */
  readonly templateObserved: boolean;
  /** Whether the template is for data other than the cluster's, because an in-place restore began or was abandoned. */
  readonly isForFormerData?: boolean;
  /** Whether the template makes the members refuse clients, because the revision has yet to jump above a successor's. */
  readonly holdsUntilJump?: boolean;
  /** Whether its claim template, which is immutable, would make claims that do not match `spec.storage`. */
  readonly hasOutdatedClaimTemplate?: boolean;
  /** The limits in the desired pod template, if it differs from the current one. */
  readonly desiredLimits?: MemberLimits;
  /** Whether it is being deleted without its pods. */
  readonly isOrphaning?: boolean;
  /** The first ordinal beyond `replicas` whose pod could not start because it has no certificate. */
  readonly firstOrdinalWithoutCertificate?: number;
  /** The API server's explanation of why the StatefulSet controller cannot create a missing pod. */
  readonly problem?: string;
}

/** The settings of a pod template that limit a member's data. */
export interface MemberLimits {
  readonly quotaBytes?: number;
  /** The container's memory limit less that of the I/O threads, if it is lower than that of a running member. */
  readonly lowerMemoryBytes?: number;
  /** The UIDs of the pods that have data of an older format, and that the template would give another image. */
  readonly migratingPods?: readonly string[];
}

/** A pod of the StatefulSet. */
export interface Pod {
  readonly ordinal: number;
  readonly name: string;
  readonly uid: string;
  /** Whether it has a deletion timestamp. */
  readonly terminating: boolean;
  /** Its Ready condition. */
  readonly ready: boolean;
  /** Whether the pod has the current template: its controller-revision-hash is the StatefulSet's update revision. */
  readonly upToDate: boolean;
  /**
   * The time at which the Ready condition last changed, or else the pod's creation time. For a terminating pod, the
   * time of its deletion.
   */
  readonly sinceMs: number;
  /** The time since which the pod has not responded to this operator although its container is running. */
  readonly unresponsiveSinceMs?: number;
  /** When this operator last saw the member make progress in starting or catching up. */
  readonly lastProgressMs?: number;
  /** When the pod was taken out of the client Service, because it is failing or ahead of its member's removal. */
  readonly leftServiceMs?: number;
  /** The kubelet's explanation of why the container is not running. Undefined while it runs. */
  readonly problem?: string;
  /** The event that says why a volume cannot be mounted, and whether that volume holds the member's data. */
  readonly mountFailure?: { readonly report: string; readonly isOfData: boolean };
  /** Why the API server would refuse the pod that replaces this one. Checked only while a restart may be next. */
  readonly replacementRefusal?: string;
  /** The node that the pod is bound to. */
  readonly node?: ObservedNode;
  /** Whether no node has been found for the pod. */
  readonly isUnscheduled?: boolean;
  /** Whether its container has exited with an error before. */
  readonly hasCrashed?: boolean;
  /** Whether its container has exited once, and is not in a back-off. The kubelet's first restart has no delay. */
  readonly isFirstCrash?: boolean;
  /** Whether the pod was created for data that an in-place restore has since replaced. */
  readonly isForFormerData?: boolean;
  /** Whether no StatefulSet owns the pod, or its owner is about to release it. */
  readonly isOrphan?: boolean;
  readonly process: Process;
}

/** The state that the process in a pod reports on its peer port. */
export type Process = Unreachable | Waiting | Starting | LoginRequired | RunningMember;

/** The process does not respond. It may be dead, slow or partitioned, so this proves nothing about its disk. */
export interface Unreachable {
  readonly kind: "Unreachable";
  /** Why the request failed. Undefined while the pod has no address. */
  readonly message?: string;
}

/** The process is waiting for a permit to start. */
export interface Waiting extends Pick<FaultReport, "diverged"> {
  readonly kind: "Waiting";
  readonly volume: Volume;
  /** The member that owns the volume's data or was permitted to start on the volume, if the process reports it. */
  readonly memberId?: HexId;
  /** For a Foreign volume that cannot be adopted, the cluster ID of that member. */
  readonly ownerClusterId?: HexId;
  /** For a Foreign volume that could be adopted: the EtcdCluster that owned it, and its member's cluster ID. */
  readonly former?: { readonly clusterUid: string; readonly clusterId: HexId };
  /** During the takeover of an etcd with peer TLS, the results of the pod's calls to that etcd. */
  readonly peerChecks?: readonly PeerCheck[];
  readonly promotion?: PromotionReport;
  readonly message?: string;
}

/**
 * The state in which a waiting process found its volume.
 * - Empty: the volume is new.
 * - Granted: the process accepted a permit but never sent a Raft message under it, so another permit may replace it.
 * - Owned: the data belongs to this pod, and the process is about to start.
 * - Lost: a member ran here, and its data is gone.
 * - Foreign: the data belongs to another cluster or pod, and is left untouched.
 */
export type Volume = "Empty" | "Granted" | "Owned" | "Lost" | "Foreign";

/** The process has its permit and its data, but does not serve yet. */
export interface Starting extends FaultReport, ProgressReport {
  readonly kind: "Starting";
  readonly memberId?: HexId;
  /** What the process is waiting for. */
  readonly message?: string;
}

/** The process runs as a member but reports no details, because authentication is on and the operator cannot log in. */
export interface LoginRequired extends FaultReport {
  readonly kind: "LoginRequired";
  readonly memberId: HexId;
  readonly clusterId: HexId;
  /** Whether a linearizable read through this member succeeds. */
  readonly healthy: boolean;
}

/** The PersistentVolumeClaim of an ordinal. */
export interface Claim {
  readonly ordinal: number;
  readonly uid: string;
  /** Whether the claim has a deletion timestamp. It then disappears once no pod uses it, and that cannot be undone. */
  readonly terminating: boolean;
  /** Whether the claim's label has this EtcdCluster's UID. An earlier EtcdCluster of this name may have left it. */
  readonly isOwned: boolean;
  /** The UID in the claim's label, if it is another EtcdCluster's. */
  readonly formerUid?: string;
  /** Whether the claim records that a backup was restored into its volume for this EtcdCluster. */
  readonly isRestored?: boolean;
  /** The revision of that restored data. */
  readonly restoredRevision?: number;
  /** Whether the claim records that its member belongs to a standby. */
  readonly isStandby?: boolean;
  /** Whether the claim records that it may hold the last copy of a write. */
  readonly isKept?: boolean;
  /** The role that the partner had when both sites last belonged to one cluster. */
  readonly partnerRole?: "Primary" | "Standby";
  /** The ID of the cluster that has replaced this site in a failover. */
  readonly successor?: HexId;
  /** The requested size, as a Kubernetes quantity. */
  readonly size?: string;
  /** The size that the volume has. Undefined until the claim is bound. */
  readonly capacity?: string;
  /** The only node from which the volume can be used. Undefined if it has none, or if the volume was not read. */
  readonly node?: ObservedNode;
  /** Whether the claim is bound to a volume that could not be read. */
  readonly isVolumeUnknown?: boolean;
  /** The only zone in which the volume can be used. */
  readonly zone?: string;
  readonly unbound?: UnboundClaim;
  readonly expansion?: Expansion;
  /** Why the API server would refuse the claim that replaces this one. Checked only while its deletion may be next. */
  readonly replacementRefusal?: string;
  /** A message that explains why the volume has to be replaced. */
  readonly renewalCause?: string;
  /** Whether the claim was made for an earlier `spec.storage`, so that no new member should start on it. */
  readonly isSuperseded?: boolean;
}

/** An entry of the member list. A learner that will replace a voter has the same ordinal as that voter. */
export interface Member {
  readonly id: HexId;
  /** Derived from the host of the peer URL. Undefined if the member is not a pod of this StatefulSet. */
  readonly ordinal: number | undefined;
  /** Empty until the member has published its name. */
  readonly name: string;
  readonly isLearner: boolean;
  /** Whether one of this cluster's members still has the https peer URL with which it joined an etcd. */
  readonly hasTlsPeerUrl?: boolean;
  /** Only for a member that is not a pod of this StatefulSet. */
  readonly peerUrls?: readonly string[];
  readonly clientUrls?: readonly string[];
  /**
   * Whether all of the member's peer URLs are URLs in this namespace. Set only during a takeover, for a
   * member that is not a pod of this StatefulSet.
   */
  readonly hasNamespacePeerUrls?: boolean;
  /** The state that a member of the existing etcd reports during a takeover. */
  readonly source?: SourceMember;
}
