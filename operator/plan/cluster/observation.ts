import type { MemberStatus } from "../../types/etcd-cluster-status.ts";
import type { HexId } from "../../types/hex-id.ts";
import type { RunningMember } from "../../types/running-member.ts";
import type { TlsMode } from "../../types/tls-schema.ts";
import type { CaRotation } from "../tls/ca-rotation.ts";
import type { JobOutcome } from "../backup/job-outcome.ts";
import type { ObjectKind } from "./object-kind.ts";
import type { Operation } from "./operation.ts";
import type { Refusal } from "./refusal.ts";
import type { Upgrade } from "./lifecycle/upgrade.ts";

/**
 * Everything that a decision rests on, as one value. Kubernetes objects may be as old as the informer's cache; `members`
 * and each pod's `process` are asked anew for every observation. Whatever could not be learned is said to be unknown
 * (`members` undefined, a process Unreachable), never guessed.
 */
export interface Observation {
  readonly nowMs: number;
  readonly cluster: Cluster;
  readonly latched: Latched;
  /** Undefined before it was made. */
  readonly statefulSet: StatefulSet | undefined;
  readonly pods: readonly Pod[];
  readonly claims: readonly Claim[];
  /** The linearizable member list; undefined if no member answered with a quorum behind it. */
  readonly members: readonly Member[] | undefined;
  /** What the cluster is to have beside its pods, in the order in which it is made. */
  readonly objects: readonly ClusterObject[];
  /** Objects that an earlier EtcdCluster of this name has left, as `Kind name`. */
  readonly orphanedObjects?: readonly string[];
  /** What the API server did not take of late. */
  readonly refusals: readonly Refusal[];
  /** There is one if the pod template is to change only because the operator is another one. */
  readonly upgrade?: Upgrade;
  /** There is one as long as a cluster that begins with a backup has no id. */
  readonly filling?: Filling;
  /** There is one while a restore in place is asked for or under way. */
  readonly replacement?: Replacement;
  /** `spec.recovery`. */
  readonly recovery?: Recovery;
}

/** A request to rebuild the cluster from one member. */
export interface Recovery {
  /** Name of its pod. */
  readonly member: string;
  /** Whether the request is about the outage that the cluster is in now. */
  readonly isCurrent: boolean;
  readonly backups: readonly SurvivorBackup[];
  /** Once it has begun: the volumes whose members did not run then. */
  readonly volumes?: readonly { readonly ordinal: number; readonly backup: SurvivorBackup | undefined }[];
}

/** The EtcdBackup that a recovery has asked for of one member. */
export interface SurvivorBackup {
  readonly ordinal: number;
  readonly name: string;
  /** Unreadable: it has failed, because nothing can be had of its volume. */
  readonly state: "Pending" | "Verified" | "Failed" | "Unreadable";
  /** 0 until it is stored. */
  readonly revision: number;
  readonly message: string;
}

/** A restore into this very cluster: other data under the same name. */
export interface Replacement {
  /** Whether an EtcdRestore waits for the cluster to begin with it. */
  readonly isAsked: boolean;
  /** Whether that one has the data of a member that was left without a quorum: they are not wanted if there is one again. */
  readonly isOfSurvivor?: boolean;
  /** There is one while one is under way. */
  readonly begun?: {
    /** Whether nobody waits for it any more: its EtcdRestore has failed or is gone, or its recovery is void. */
    readonly isGivenUp: boolean;
    /** Whether the former data can be given back: no restore before it has got as far as to put its own in their place. */
    readonly hasWayBack: boolean;
  };
}

/** How far the first member's volume is with the backup that it begins with. */
export interface Filling {
  /** The EtcdBackupStore that the backup is in. */
  readonly store: string;
  readonly hasStore: boolean;
  /** The Job that fills it. */
  readonly job: JobOutcome;
}

/** What the EtcdCluster asks for. */
export interface Cluster {
  readonly name: string;
  readonly uid: string;
  readonly generation: number;
  /** `spec.replicas`; 0 hibernates. */
  readonly wanted: number;
  readonly paused: boolean;
  /** Whether it has the operator's finalizer: before that nothing is made for it. */
  readonly held: boolean;
  /** Whether its members are behind a NetworkPolicy if the spec says nothing of it. */
  readonly isRestricted?: boolean;
  /** Where clients outside of Kubernetes reach the members. */
  readonly outside?: readonly { readonly host: string; readonly port: number }[];
  readonly tls: ObservedTls;
  /** There is one if it matters whether authentication is on. */
  readonly auth?: Authentication;
  /** Whether the seed's volume was filled from a backup before it starts. */
  readonly restore: boolean;
  /** UID of the deleted EtcdCluster whose volumes it is to go on with. */
  readonly adopt?: string;
  /** There is one as soon as the EtcdCluster has a deletion timestamp. */
  readonly deletion?: Deletion;
}

/** TLS as it is now, or as it will be when there are members. */
export interface ObservedTls {
  readonly mode: TlsMode;
  /** Whether pods that are made now take certificates. */
  readonly isAhead?: boolean;
  /** Of the certificate that is renewed, or expires, first; undefined while there is none. */
  readonly renewalMs?: number;
  readonly expiryMs?: number;
  readonly authorityChange?: CaRotation;
  /** What an adoption has changed for clients. */
  readonly notice?: string;
}

/** Whether members ask who calls. */
export interface Authentication {
  /** `spec.auth.enabled`; undefined: it stays as it is. */
  readonly wanted?: boolean;
  /** Undefined if no member could be asked. */
  readonly isOn?: boolean;
  /** Whether members go on taking TLS for it, against the spec: nobody has said that it may go off. */
  readonly keepsTls: boolean;
  /** Whether it is wanted, and members are not to take clients with TLS alone: only a person knows whether all clients can. */
  readonly lacksTls?: boolean;
  /** An EtcdUser of the cluster that is not ready: its application would be cut off. */
  readonly waitsFor?: string;
}

/** The EtcdCluster is being deleted. */
export interface Deletion {
  readonly policy: "Retain" | "Delete" | "SnapshotThenDelete";
  /** The deletion timestamp. */
  readonly startedMs: number;
  /** Whether it was deleted with `--cascade=orphan`. */
  readonly isOrphaning?: boolean;
  /** The backups that were requested to compare the members' volumes. */
  readonly volumeBackups: readonly DeletionBackup[];
  /** The last backup, once it is requested. */
  readonly finalBackup?: DeletionBackup;
}

/** An EtcdBackup of one volume of a cluster that is being deleted. */
export interface DeletionBackup {
  readonly name: string;
  readonly ordinal: number;
  /**
   * Blocked: its Job cannot be created or cannot create a pod. Whole: it is verified, and holds all of the member's log. Empty and
   * Unreadable are about this volume alone; Failed is any other failure.
   */
  readonly state: "Pending" | "Blocked" | "Whole" | "Empty" | "Unreadable" | "Failed";
  readonly createdMs: number;
  readonly terminating: boolean;
  /** Of the last log entry that it holds; 0 until it is stored. */
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly message: string;
}

/** An object of the cluster, compared with what it should be. */
export interface ClusterObject {
  readonly kind: ObjectKind;
  readonly name: string;
  /**
   * Missing: there is none that belongs to the cluster. Unwanted: there is one, and there should be none. Unconfirmed: it
   * looks as it should, but this operator has not applied it yet, and may have to take away what an older one wrote.
   * Aging: a certificate that is to be renewed, and still valid.
   */
  readonly state: "AsWanted" | "Missing" | "Different" | "Unwanted" | "Unconfirmed" | "Aging";
  /** Of a Secret: so many pods can be made without it. */
  readonly podsWithout?: number;
}

/** What was written into the status before an act, and holds across restarts of the operator. */
export interface Latched {
  /** `status.clusterID`. Never changes once it is there. */
  readonly clusterId?: HexId;
  /** `status.seed`. */
  readonly seed?: Seed;
  /** `status.operation`. */
  readonly operation?: Operation;
  /** `status.quorumLostAt`. */
  readonly quorumLostAt?: string;
  /** `status.voters`. */
  readonly voters?: number;
  /** `status.learners`. */
  readonly learners?: number;
  /** `status.members`: all that is known of members that no longer answer. */
  readonly members?: readonly MemberStatus[];
}

/** The pod that was given leave to found the cluster. */
export interface Seed {
  readonly podUid: string;
  /** Whether it was ever seen past its permit: from then on its volume is the cluster. */
  readonly started: boolean;
}

/** The one StatefulSet. */
export interface StatefulSet {
  /** `spec.replicas`. */
  readonly replicas: number;
  /** Whether its controller has seen the template of now: before that no pod's `upToDate` means anything. */
  readonly templateObserved: boolean;
  /** Whether its template makes pods for data that are not the cluster's, by a restore in place that begins or is given up. */
  readonly isFormer?: boolean;
  /** The first ordinal beyond `replicas` whose pod could not start, for it has no certificate. */
  readonly firstUncertified?: number;
  /** Why its controller cannot make a pod that is missing, in the API server's words. */
  readonly trouble?: string;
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
  /** Whether it was made from the template of now (its controller-revision-hash is the StatefulSet's update revision). */
  readonly upToDate: boolean;
  /** Since when it is ready, or not ready: the last change of its Ready condition, else its creation. Once it is deleted, its deletion. */
  readonly sinceMs: number;
  /** Since when it has not answered this operator while its container runs. */
  readonly silentSinceMs?: number;
  /** When it was taken out of the client Service, because its member is about to be removed. */
  readonly withdrawnMs?: number;
  /** Why its container does not run, in its kubelet's words, as long as it does not. */
  readonly trouble?: string;
  /** Whether it was made for data that are not the cluster's any more, by a restore in place. */
  readonly isFormer?: boolean;
  readonly process: Process;
}

/** What the process in a pod says about itself on its peer port. */
export type Process = Unreachable | Waiting | Starting | LoginRequired | RunningMember;

/** Nothing answers: it may be dead, slow or cut off. Says nothing about its disk. */
export interface Unreachable {
  readonly kind: "Unreachable";
  /** Why no answer came, in words; undefined while it has no address. */
  readonly message?: string;
}

/** It has no leave to start. */
export interface Waiting {
  readonly kind: "Waiting";
  readonly volume: Volume;
  /** The member whose data the volume holds or was granted to, if it knows. */
  readonly memberId?: HexId;
  /** Of a Foreign volume that could be adopted: whose it is, and which cluster its member is of. */
  readonly former?: { readonly clusterUid: string; readonly clusterId: HexId };
  readonly message?: string;
}

/**
 * What a waiting process found in its volume. Empty: a fresh one. Granted: a permit was taken and no raft message was
 * ever sent under it, so another one may take its place. Owned: data that agree with the pod; it is about to start.
 * Lost: a member ran here and its data are gone. Foreign: data of another cluster or pod, which nobody touches.
 */
export type Volume = "Empty" | "Granted" | "Owned" | "Lost" | "Foreign";

/** It has leave and data and does not serve yet. */
export interface Starting {
  readonly kind: "Starting";
  readonly memberId?: HexId;
  /** What it waits for. */
  readonly message?: string;
}

/** It runs as a member, and says nothing more of itself: authentication is on, and the operator has no login. */
export interface LoginRequired {
  readonly kind: "LoginRequired";
  readonly memberId: HexId;
  readonly clusterId: HexId;
  /** Whether a quorum agrees on a read through it. */
  readonly healthy: boolean;
}

/** The PersistentVolumeClaim of an ordinal. */
export interface Claim {
  readonly ordinal: number;
  readonly uid: string;
  /** Whether it has a deletion timestamp: it goes as soon as no pod uses it, and nothing can bring it back. */
  readonly terminating: boolean;
  /** Whether it was made for this EtcdCluster (its label names the UID), not left behind by an earlier one of that name. */
  readonly isOurs: boolean;
  /** The UID that its label names, if it is not ours. */
  readonly formerUid?: string;
  /** Whether it says that a restore has filled its volume for this EtcdCluster. */
  readonly isFilled?: boolean;
  /** What it asks for, as a quantity. */
  readonly size?: string;
}

/** A row of the member list. A successor is a learner with the ordinal of the voter that it is to replace. */
export interface Member {
  readonly id: HexId;
  /** By the host of its peer URL; undefined: not a pod of this StatefulSet. */
  readonly ordinal: number | undefined;
  /** Empty until the member has published itself. */
  readonly name: string;
  readonly isLearner: boolean;
}
