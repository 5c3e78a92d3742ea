import type { HexId } from "../../types/hex-id.ts";
import type { ObjectKind } from "./object-kind.ts";

/**
 * One thing to do. Every step may be repeated, also after a crash at any line and from an observation that is one step
 * old: what it names (a member id, a UID) makes the second time do nothing or fail without harm. A step that fails is
 * not retried as such: the next observation decides anew.
 */
export type Step =
  | None
  | Wait
  | AddFinalizer
  | ApplyObject
  | ScaleStatefulSet
  | BackUpSurvivor
  | BeginReplacement
  | AbandonReplacement
  | EndReplacement
  | CreateSeedClaim
  | CreateRestoreJob
  | MarkFilled
  | DeleteRestoreJob
  | GrantAdopt
  | TakeObjects
  | TakeClaim
  | GrantSeed
  | LatchSeedStarted
  | LatchCluster
  | AddLearner
  | GrantJoin
  | Promote
  | MoveLeader
  | RemoveMember
  | StartReplace
  | FinishReplace
  | EnableAuth
  | DisableAuth
  | DeletePod
  | DeleteClaim
  | FinalBackup
  | DeleteBackup
  | RemoveFinalizer;

/** All is as wanted (or paused): look again when something changes. */
export interface None {
  readonly kind: "None";
}

/** Something else has to happen first; it may happen unseen, so look again after that time. */
export interface Wait {
  readonly kind: "Wait";
  readonly retryMs: number;
}

/** Put the finalizer on the EtcdCluster, so that it does not go before the operator has done its part. */
export interface AddFinalizer {
  readonly kind: "AddFinalizer";
}

/** Make an object what it should be: create it, change it, or delete it if it should not be there. */
export interface ApplyObject {
  readonly kind: "ApplyObject";
  readonly object: ObjectKind;
  readonly name: string;
}

/** Set `spec.replicas`, or make the StatefulSet with it. */
export interface ScaleStatefulSet {
  readonly kind: "ScaleStatefulSet";
  readonly replicas: number;
}

/** Create the EtcdBackup of one member for a recovery, by a fixed name. */
export interface BackUpSurvivor {
  readonly kind: "BackUpSurvivor";
  readonly ordinal: number;
  /** The member does not run, and its volume is read. */
  readonly fromVolume?: true;
}

/**
 * Write into the status that a restore in place is under way: a new life, and all that it takes to go back. From then on the
 * cluster has no id, and its pods may stop.
 */
export interface BeginReplacement {
  readonly kind: "BeginReplacement";
  /** In a recovery: the ordinal whose backup is restored. */
  readonly survivor?: number;
  /** In a recovery: the ordinals whose volumes are backed up when all pods have stopped. */
  readonly volumes?: readonly number[];
}

/** Write the former life and the former id back: the volumes are as they were. */
export interface AbandonReplacement {
  readonly kind: "AbandonReplacement";
}

/** Write that no restore in place is under way any more. */
export interface EndReplacement {
  readonly kind: "EndReplacement";
}

/** Make the claim of ordinal 0, as the StatefulSet would make it. One that is there is left as it is. */
export interface CreateSeedClaim {
  readonly kind: "CreateSeedClaim";
}

/** Make the Job that fills the volume of ordinal 0 from a backup. It does nothing to a volume that it has filled before. */
export interface CreateRestoreJob {
  readonly kind: "CreateRestoreJob";
}

/** Write on the claim that its volume is filled, and with which revision, if that is known. */
export interface MarkFilled {
  readonly kind: "MarkFilled";
  readonly claimUid: string;
  readonly revision?: number;
}

/** Delete the Job that fills, and its pods before it. */
export interface DeleteRestoreJob {
  readonly kind: "DeleteRestoreJob";
}

/** Post the permit with which the member on the pod's volume goes on, as this EtcdCluster's. */
export interface GrantAdopt {
  readonly kind: "GrantAdopt";
  readonly pod: string;
  readonly podUid: string;
  readonly memberId: HexId;
  /** The cluster that the member is of. */
  readonly clusterId: HexId;
  /** What the volume has belonged to until now. */
  readonly formerUid: string;
}

/** Become the owner of the objects that an earlier EtcdCluster has left, and delete its StatefulSet and pods. */
export interface TakeObjects {
  readonly kind: "TakeObjects";
}

/** Write on a claim that it is this EtcdCluster's. */
export interface TakeClaim {
  readonly kind: "TakeClaim";
  readonly ordinal: number;
  readonly uid: string;
}

/**
 * Write `status.seed` = {podUid, now, started: false} under the resourceVersion that was observed, then post the permit
 * that founds the cluster. If the write fails, post nothing.
 */
export interface GrantSeed {
  readonly kind: "GrantSeed";
  readonly pod: string;
  readonly podUid: string;
  readonly mode: "New" | "Restore";
}

/** Write `status.seed.started` = true. */
export interface LatchSeedStarted {
  readonly kind: "LatchSeedStarted";
}

/** Write `status.clusterID` (and `status.seed.started`, if there is a seed). */
export interface LatchCluster {
  readonly kind: "LatchCluster";
  readonly clusterId: HexId;
}

/** MemberAdd as a learner with the peer URL of the ordinal. "Peer URL exists" means that it was done before. */
export interface AddLearner {
  readonly kind: "AddLearner";
  readonly ordinal: number;
}

/** Post the permit with which the pod joins as that learner; the initial cluster is the observed members. */
export interface GrantJoin {
  readonly kind: "GrantJoin";
  readonly pod: string;
  readonly podUid: string;
  readonly memberId: HexId;
}

/** MemberPromote. "Not in sync" means that it has to catch up: the server knows, we do not. */
export interface Promote {
  readonly kind: "Promote";
  readonly memberId: HexId;
  readonly ordinal: number;
}

/** Maintenance/MoveLeader, asked of `from`. */
export interface MoveLeader {
  readonly kind: "MoveLeader";
  readonly from: MemberAtOrdinal;
  readonly to: MemberAtOrdinal;
}

/** A member, by both of its names. */
export interface MemberAtOrdinal {
  readonly memberId: HexId;
  readonly ordinal: number;
}

/** MemberRemove, of a voter or a learner. */
export interface RemoveMember {
  readonly kind: "RemoveMember";
  readonly memberId: HexId;
  readonly ordinal: number;
}

/** kvorum.v1.Membership/Replace, first call: a learner with the same peer URL is added. */
export interface StartReplace {
  readonly kind: "StartReplace";
  /** The voter whose disk is lost. */
  readonly memberId: HexId;
  readonly ordinal: number;
}

/** kvorum.v1.Membership/Replace again: the learner votes and the old voter is gone, in one change. */
export interface FinishReplace {
  readonly kind: "FinishReplace";
  /** The voter whose disk is lost. */
  readonly memberId: HexId;
  readonly successorId: HexId;
  readonly ordinal: number;
}

/** Make the user root, which the operator is by its certificate, and turn authentication on. */
export interface EnableAuth {
  readonly kind: "EnableAuth";
}

/** Turn authentication off. Users and roles stay. */
export interface DisableAuth {
  readonly kind: "DisableAuth";
}

/** Evict the pod under the precondition of its UID, as soon as the disruption budget allows it; the StatefulSet makes a new one if it is to have one. */
export interface DeletePod {
  readonly kind: "DeletePod";
  readonly name: string;
  readonly uid: string;
}

/** Delete the claim under the precondition of its UID. It goes when its pod is gone. */
export interface DeleteClaim {
  readonly kind: "DeleteClaim";
  readonly ordinal: number;
  readonly uid: string;
}

/** Create an EtcdBackup of a volume, by a fixed name: the last backup, or one that only serves to compare the volumes. */
export interface FinalBackup {
  readonly kind: "FinalBackup";
  readonly ordinal: number;
  readonly purpose: "Final" | "Compare";
}

/** Delete an EtcdBackup that only served to compare the volumes. */
export interface DeleteBackup {
  readonly kind: "DeleteBackup";
  readonly name: string;
}

/** Let the EtcdCluster go. What it owns is collected by Kubernetes. */
export interface RemoveFinalizer {
  readonly kind: "RemoveFinalizer";
}
