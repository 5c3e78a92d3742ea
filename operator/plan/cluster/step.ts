import type { TakeOverTls } from "../../types/cluster-spec/takeover-schema.ts";
import type { HexId } from "../../types/hex-id.ts";
import type { ObjectKind } from "./object-kind.ts";
import type { VolumeRow } from "../../types/cluster/seeding-schema.ts";

/**
 * One action of the EtcdCluster controller. `plan` chooses it, and `executeStep` performs it. Its `kind` is public: it
 * appears in `status.operation.phase` and as the action of events.
 *
 * Every step is safe to repeat, even after a crash at any point or from an observation that is one step old. A step
 * names its target (a member ID, a UID), so a second execution does nothing or fails harmlessly. A failed step is not
 * retried directly: the next reconcile observes and decides again.
 *
 * The Grant steps send a permit to a pod. A permit is the operator's signed, single-use permission to start a member on
 * the pod's volume. The seed is the first member of a new cluster.
 */
export type Step =
  | None
  | Wait
  | AddFinalizer
  | ApplyObject
  | ScaleStatefulSet
  | DeleteStatefulSet
  | BackUpSurvivor
  | BeginReplacement
  | AbandonReplacement
  | EndReplacement
  | ChooseSource
  | PromoteVolume
  | CreateSeedClaim
  | CreateRestoreJob
  | MarkFilled
  | DeleteRestoreJob
  | GrantAdopt
  | TakeObjects
  | TakeClaim
  | MarkClaim
  | GrantSeed
  | RecordSeedStarted
  | ForgetSeed
  | RecordClusterId
  | BeginTakeOver
  | ResetPeerUrl
  | EndTakeOver
  | AddLearner
  | GrantJoin
  | Promote
  | MoveLeader
  | RemoveMember
  | StartReplace
  | FinishReplace
  | Switchover
  | AdmitClients
  | EnableAuth
  | DisableAuth
  | VerifyData
  | Defragment
  | DisarmNoSpace
  | DisarmCorrupt
  | DeletePod
  | DeleteClaim
  | FinalBackup
  | DeleteBackup
  | RemoveFinalizer;

/** Do nothing until something changes. The cluster is in its desired state, or is paused. */
export interface None {
  readonly kind: "None";
}

/** Wait for something else to happen. It may cause no watch event, so reconcile again after `retryMs`. */
export interface Wait {
  readonly kind: "Wait";
  readonly retryMs: number;
}

/** Add the finalizer to the EtcdCluster, so that it is not removed before the operator has handled its deletion. */
export interface AddFinalizer {
  readonly kind: "AddFinalizer";
}

/** Bring an object to its desired state: create it, update it, or delete it if it should not exist. */
export interface ApplyObject {
  readonly kind: "ApplyObject";
  readonly object: ObjectKind;
  readonly name: string;
}

/** Set the StatefulSet's `spec.replicas`. If the StatefulSet is missing, create it with that size. */
export interface ScaleStatefulSet {
  readonly kind: "ScaleStatefulSet";
  readonly replicas: number;
}

/** Delete the StatefulSet, with its UID as a precondition, and leave its pods running. */
export interface DeleteStatefulSet {
  readonly kind: "DeleteStatefulSet";
}

/** Create the EtcdBackup of a member whose data is to be replaced. Its name is fixed, so the step can be repeated. */
export interface BackUpSurvivor {
  readonly kind: "BackUpSurvivor";
  readonly ordinal: number;
  /** What the backup is for: the replacement in progress, or one of the two requests that begin one. */
  readonly purpose: "Replacement" | "RestoreRequest" | "Recovery";
}

/**
 * Record in the status that an in-place restore has begun. This records a new incarnation (`status.life`), which
 * identifies the restored data, and everything needed to roll back. From then on the cluster has no ID, and its pods
 * may be stopped.
 */
export interface BeginReplacement {
  readonly kind: "BeginReplacement";
  /** In a recovery: the ordinal whose backup is restored. */
  readonly survivor?: number;
  readonly volumes: readonly VolumeRow[];
  /** Set if the seed starts on its own data. */
  readonly promotion?: { readonly ordinal: number; readonly oldCopyUID?: string };
  /** Whether `spec.ignoreSuccessor` requests the promotion, and not `spec.recovery`. */
  readonly isOverride?: true;
}

/** Ask a waiting pod to build a new cluster beside the data of this member of a standby. That data stays unchanged. */
export interface PromoteVolume {
  readonly kind: "PromoteVolume";
  readonly pod: string;
  readonly podUid: string;
  readonly memberId: HexId;
  readonly clusterId: HexId;
}

/** Record in the status which volume receives the snapshot. A recovery also records which EtcdBackup that is. */
export interface ChooseSource {
  readonly kind: "ChooseSource";
  readonly ordinal: number;
  readonly backup?: string;
}

/**
 * Roll back an in-place restore by recording the former incarnation and cluster ID again. The volumes are unchanged.
 */
export interface AbandonReplacement {
  readonly kind: "AbandonReplacement";
}

/** Record in the status that the in-place restore has finished. After a failover in place, request a backup first. */
export interface EndReplacement {
  readonly kind: "EndReplacement";
  /** The snapshot with the most advanced replaced data. */
  readonly replaced?: { readonly backup: string; readonly revision: number };
}

/** Create the seed's claim as the StatefulSet would. An existing claim is left unchanged. */
export interface CreateSeedClaim {
  readonly kind: "CreateSeedClaim";
}

/**
 * Create the Job that restores a backup into the seed's volume. It skips a volume that it has already restored.
 */
export interface CreateRestoreJob {
  readonly kind: "CreateRestoreJob";
}

/** Record on the claim that its volume is restored, and to which revision if that is known. */
export interface MarkFilled {
  readonly kind: "MarkFilled";
  readonly claimUid: string;
  readonly revision?: number;
}

/** Delete the restore Job. Its pods are deleted first. */
export interface DeleteRestoreJob {
  readonly kind: "DeleteRestoreJob";
}

/** Send the permit that lets the member on the pod's volume resume as a member of this EtcdCluster. */
export interface GrantAdopt {
  readonly kind: "GrantAdopt";
  readonly pod: string;
  readonly podUid: string;
  readonly memberId: HexId;
  /** The ID of the cluster that the member belongs to. */
  readonly clusterId: HexId;
  /** The UID of the EtcdCluster that has owned the volume until now. */
  readonly formerUid: string;
}

/** Take ownership of the objects that an earlier EtcdCluster left behind, and delete its StatefulSet and pods. */
export interface TakeObjects {
  readonly kind: "TakeObjects";
}

/** Label a claim as belonging to this EtcdCluster. */
export interface TakeClaim {
  readonly kind: "TakeClaim";
  readonly ordinal: number;
  readonly uid: string;
}

/** Set annotations of a claim, by their names in `ANNOTATIONS`. A null removes one. */
export interface MarkClaim {
  readonly kind: "MarkClaim";
  readonly ordinal: number;
  readonly uid: string;
  readonly marks: Readonly<Partial<Record<"keptCopy" | "partnerRole" | "successor", string | null>>>;
}

/**
 * Write `status.seeding.permit` with the observed resourceVersion as a precondition. Then send
 * the permit that bootstraps the cluster, but only if the write succeeded.
 */
export interface GrantSeed {
  readonly kind: "GrantSeed";
  readonly pod: string;
  readonly podUid: string;
  readonly mode: "New" | "Restore";
  /** The revision at which a promoted or restored member starts. It is recorded with the seed. */
  readonly revision?: number;
  /** The last revision that a promoted member had in its former cluster. */
  readonly formerRevision?: number;
}

/** Remove the recorded permit, whose pod is gone and has left no cluster on its volume. */
export interface ForgetSeed {
  readonly kind: "ForgetSeed";
}

/** Write `status.seeding.permit.started`. */
export interface RecordSeedStarted {
  readonly kind: "LatchSeedStarted";
}

/** Write `status.clusterID` together with the cluster's descent. */
export interface RecordClusterId {
  readonly kind: "LatchCluster";
  readonly clusterId: HexId;
}

/**
 * Begin a takeover, in which this cluster's members join a running etcd to replace its members. This writes
 * `status.takeOver` and `status.clusterID` before anything in that etcd is changed.
 */
export interface BeginTakeOver {
  readonly kind: "BeginTakeOver";
  readonly clusterId: HexId;
  readonly members: readonly { readonly id: HexId; readonly name: string; readonly clientURL: string }[];
  readonly tls?: TakeOverTls;
}

/** Call MemberUpdate to give a member the ordinal's usual peer URL. */
export interface ResetPeerUrl {
  readonly kind: "ResetPeerUrl";
  readonly memberId: HexId;
  readonly ordinal: number;
}

/** Record in the status that the takeover has ended. */
export interface EndTakeOver {
  readonly kind: "EndTakeOver";
  readonly phase: "Finished" | "GivenBack";
}

/** Call MemberAdd for a learner with the ordinal's peer URL. "Peer URL exists" means that it was already added. */
export interface AddLearner {
  readonly kind: "AddLearner";
  readonly ordinal: number;
}

/** Send the permit that lets the pod join as this learner. The observed members form its initial cluster. */
export interface GrantJoin {
  readonly kind: "GrantJoin";
  readonly pod: string;
  readonly podUid: string;
  readonly memberId: HexId;
}

/** Call MemberPromote. The server checks whether the learner has caught up, and returns "not in sync" until it has. */
export interface Promote {
  readonly kind: "Promote";
  readonly memberId: HexId;
  readonly ordinal: number;
}

/** Call Maintenance/MoveLeader on the member `from`. */
export interface MoveLeader {
  readonly kind: "MoveLeader";
  readonly from: MemberAtOrdinal;
  readonly to: MemberAtOrdinal;
}

/**
 * A member, identified by both its ID and its pod's ordinal. The ordinal is undefined if the member is not a pod of
 * this cluster.
 */
export interface MemberAtOrdinal {
  readonly memberId: HexId;
  readonly ordinal: number | undefined;
}

/** Call MemberRemove for a voter or a learner. */
export interface RemoveMember extends MemberAtOrdinal {
  readonly kind: "RemoveMember";
}

/** Make this standby's members the voters. The cluster performs each number at most once. */
export interface Switchover {
  readonly kind: "Switchover";
  readonly number: number;
}

/** Make the first call of kvorum.v1.Membership/Replace, which adds a learner with the voter's peer URL. */
export interface StartReplace {
  readonly kind: "StartReplace";
  /** The voter whose disk is lost. */
  readonly memberId: HexId;
  readonly ordinal: number;
}

/** Call kvorum.v1.Membership/Replace again, which promotes the learner and removes the old voter in one change. */
export interface FinishReplace {
  readonly kind: "FinishReplace";
  /** The voter whose disk is lost. */
  readonly memberId: HexId;
  readonly successorId: HexId;
  readonly ordinal: number;
}

/** Correct the users and the authentication of the pod's restored data, and then let it serve its clients. */
export interface AdmitClients {
  readonly kind: "AdmitClients";
  readonly pod: string;
  readonly podUid: string;
  /** False for a member that has admitted them already, or whose release cannot hold them. */
  readonly holdsClients: boolean;
}

/** Create the user root and enable authentication. The operator's certificate logs in as that user. */
export interface EnableAuth {
  readonly kind: "EnableAuth";
}

/** Disable authentication. Users and roles are kept. */
export interface DisableAuth {
  readonly kind: "DisableAuth";
}

/** Ask the pod's member to verify all its data. It reports the result under the ID `request`. */
export interface VerifyData {
  readonly kind: "VerifyData";
  readonly pod: string;
  readonly podUid: string;
  readonly request: string;
}

/** Start a defragmentation of one member. The member reports that it is defragmenting until it has finished. */
export interface Defragment {
  readonly kind: "Defragment";
  readonly pod: string;
  readonly ordinal: number;
}

/** Disarm the CORRUPT alarm of a member that has left the cluster. */
export interface DisarmCorrupt {
  readonly kind: "DisarmCorrupt";
  readonly memberId: HexId;
  /** The voter that reports the alarm, and gets the request. No voter is healthy while the alarm stands. */
  readonly ordinal: number;
}

/** Disarm every NOSPACE alarm. A member that is still out of space raises its alarm again. */
export interface DisarmNoSpace {
  readonly kind: "DisarmNoSpace";
}

/**
 * Evict the pod, with its UID as a precondition, once the disruption budget allows it. The StatefulSet re-creates the
 * pod if its ordinal is still needed.
 */
export interface DeletePod {
  readonly kind: "DeletePod";
  readonly name: string;
  readonly uid: string;
}

/** Delete the claim, with its UID as a precondition. Kubernetes removes it once its pod is gone. */
export interface DeleteClaim {
  readonly kind: "DeleteClaim";
  readonly ordinal: number;
  readonly uid: string;
}

/** Create an EtcdBackup of a volume under a fixed name: the final backup, or one that only compares the volumes. */
export interface FinalBackup {
  readonly kind: "FinalBackup";
  readonly ordinal: number;
  readonly purpose: "Final" | "Compare";
}

/** Delete an EtcdBackup with its snapshot, because another one has its data, or its request has ended. */
export interface DeleteBackup {
  readonly kind: "DeleteBackup";
  readonly name: string;
}

/** Remove the finalizer from the EtcdCluster. Kubernetes then garbage-collects the objects that it owns. */
export interface RemoveFinalizer {
  readonly kind: "RemoveFinalizer";
}
