import type { Operation } from "../../../operator/plan/cluster/operation.ts";
import type { MemberStep } from "./raft-model.ts";

/** Good templates run; a pod of the bad one never comes up. */
export const TEMPLATES = { first: 0, bad: 1, next: 2 } as const;

/** A template that runs, with a quota that the data exceeds. */
export const LOW_QUOTA_TEMPLATE = 3;

/** The moment at which everything happens; what began long ago began at `LONG_AGO_MS`. */
export const NOW_MS = 0;
export const LONG_AGO_MS = -660_000;

/**
 * A cluster and all that is around it, as far as it matters to the plan: the EtcdCluster with its status, Kubernetes
 * objects, what is on the disks, and the members as raft knows them. Functions of the model change a copy.
 */
export interface World {
  desiredSize: number;
  /** The template that the spec gives. */
  template: number;
  /** The template of the StatefulSet. */
  applied: number;
  /** Whether another object of the cluster is not what it should be: somebody has changed it. */
  isDrifted: boolean;
  /** Whether admission rejects every new pod. */
  arePodsRefused: boolean;
  /** Steps that the API server does not take, by `refusalKey`. */
  refused: readonly string[];
  /** Those of them, or of before, that the operator was told of and does not try again yet. */
  backedOff: readonly string[];
  /** `spec.replicas` of the StatefulSet, if there is one. */
  replicas: number | undefined;
  /** One for every ordinal that can be. */
  slots: Slot[];
  /** By ordinal, a voter before its successor. Empty: the cluster was not founded. */
  members: ModelMember[];
  leader: string | undefined;
  /** The members of other lives, whose data may still be on disks, and whose pods may still run. */
  otherIncarnations: readonly OtherIncarnation[];
  /** The life that the template of the StatefulSet is for. */
  appliedIncarnation: number;
  /** The newest restore in place that anybody has asked for, by the life that it begins. */
  restore: ModelRestore | undefined;
  /** `spec.recovery`, if it was ever written. */
  recovery: ModelRecovery | undefined;
  /** Whether it is to go on with the disks of life 0, which a deleted EtcdCluster has left. */
  isAdopting: boolean;
  /** What fills the first volume. */
  job: ModelJob | undefined;
  recorded: ModelStatus;
  /** A change of members that was proposed and not heard of again: it may still take effect. */
  pending: MemberStep | undefined;
  nextId: number;
}

/** The members of a cluster whose data a restore in place is to replace, or has failed to become. */
export interface OtherIncarnation {
  readonly incarnation: number;
  readonly members: readonly ModelMember[];
}

/** The Job that makes the data of a life beside those on the first volume. */
export interface ModelJob {
  readonly incarnation: number;
  readonly state: "Running" | "Done" | "Failed" | "FailedLongAgo";
}

/** A request to rebuild the cluster from one member. It begins life 1. */
export interface ModelRecovery {
  readonly ordinal: number;
  /** False once it is withdrawn, or the operator has seen the cluster serve. */
  readonly isCurrent: boolean;
  /** By ordinal. Stale: verified, and the member has taken writes since. */
  readonly backups: readonly ("None" | "Pending" | "Verified" | "Stale" | "Failed")[];
  /** By ordinal, once it has begun: the backups of volumes. Ended: verified, or there is nothing to be had. */
  readonly volumes: readonly ("Unwanted" | "None" | "Pending" | "Ended" | "Failed")[];
}

export interface ModelRestore {
  readonly incarnation: number;
  /** Whether its EtcdRestore has failed, or is gone. */
  readonly isAbandoned: boolean;
}

/** A place where a pod can be, with its node and its claim. */
export interface Slot {
  pod: ModelPod | undefined;
  claim: ModelClaim | undefined;
  /** The node does not answer: what runs there stands still, and nothing that its kubelet does gets done. */
  isDown: boolean;
  /** All is well there, but the operator gets no answer. */
  isHidden: boolean;
}

export interface ModelPod {
  uid: string;
  isTerminating: boolean;
  template: number;
  /** The life whose data it serves. */
  incarnation: number;
  /** Whether its process runs. */
  isUp: boolean;
  /** Whether it has been as it is for long. */
  isOld: boolean;
}

export interface ModelClaim {
  uid: string;
  isTerminating: boolean;
  disk: Disk;
  /** Whether its label names this EtcdCluster. */
  isOwned: boolean;
  /** The life for which a restore has made data beside those on the disk. */
  prepared: number | undefined;
  /** The life whose data lie aside, until those that took their place serve. */
  setAside: number | undefined;
  /** The life for which the claim says that its volume is filled. */
  filledFor: number | undefined;
}

/**
 * What is on a disk, and of which life. Granted: leave was taken and the member was not started; `memberId` undefined: to found
 * the cluster.
 */
export type Disk =
  | { readonly kind: "Empty" }
  | {
      readonly kind: "Granted";
      readonly incarnation: number;
      readonly memberId: string | undefined;
      readonly podUid: string;
    }
  | { readonly kind: "Owned"; readonly incarnation: number; readonly memberId: string }
  | { readonly kind: "Lost"; readonly incarnation: number; readonly memberId: string };

export interface ModelMember {
  id: string;
  ordinal: number;
  isLearner: boolean;
  /** Whether the leader finds that it has caught up. */
  isCaughtUp: boolean;
  /** Whether it ever took part: then the others count on what it has acknowledged. */
  hasRun: boolean;
  /** In a joint configuration: only of the outgoing one, only of the incoming one, or of both. */
  joint: "outgoing" | "incoming" | "both";
}

export interface ModelStatus {
  incarnation: number;
  /** The restore in place that is under way, and the life that it can give back, if there is one. */
  restoring: { readonly formerIncarnation: number | undefined } | undefined;
  clusterId: boolean;
  seed: { podUid: string; started: boolean } | undefined;
  operation: Operation | undefined;
}

/** Before anything was done. */
export function emptyWorld(capacity: number, desiredSize: number): World {
  return {
    desiredSize,
    template: TEMPLATES.first,
    applied: TEMPLATES.first,
    isDrifted: false,
    arePodsRefused: false,
    refused: [],
    backedOff: [],
    replicas: undefined,
    slots: Array.from({ length: capacity }, () => ({
      pod: undefined,
      claim: undefined,
      isDown: false,
      isHidden: false,
    })),
    members: [],
    leader: undefined,
    otherIncarnations: [],
    appliedIncarnation: 0,
    restore: undefined,
    recovery: undefined,
    isAdopting: false,
    job: undefined,
    recorded: { incarnation: 0, restoring: undefined, clusterId: false, seed: undefined, operation: undefined },
    pending: undefined,
    nextId: 1,
  };
}

/** A cluster of that size, all of it well, led by that ordinal. */
export function healthyWorld(capacity: number, size: number, leader: number): World {
  const world = emptyWorld(capacity, size);
  world.replicas = size;
  for (let ordinal = 0; ordinal < size; ordinal++) {
    const id = newId(world, "m");
    world.members.push({ id, ordinal, isLearner: false, isCaughtUp: true, hasRun: true, joint: "both" });
    const slot = slotAt(world, ordinal);
    slot.claim = newClaim(world, { kind: "Owned", incarnation: 0, memberId: id });
    slot.pod = newPod(world);
    slot.pod.isUp = true;
    if (ordinal === leader) world.leader = id;
    if (ordinal === 0) world.recorded.seed = { podUid: slot.pod.uid, started: true };
  }
  world.recorded.clusterId = true;
  return world;
}

/** What is left of a cluster of that size, and another EtcdCluster that is to go on with it. */
export function adoptionWorld(size: number): World {
  const world = healthyWorld(size, size, 0);
  for (const slot of world.slots) {
    slot.pod = undefined;
    if (slot.claim) slot.claim.isOwned = false;
  }
  return {
    ...world,
    replicas: undefined,
    leader: undefined,
    appliedIncarnation: 1,
    isAdopting: true,
    recorded: { incarnation: 1, restoring: undefined, clusterId: false, seed: undefined, operation: undefined },
  };
}

export function newPod(world: World): ModelPod {
  const { applied: template, appliedIncarnation: incarnation } = world;
  return { uid: newId(world, "p"), isTerminating: false, template, incarnation, isUp: false, isOld: false };
}

export function newClaim(world: World, disk: Disk = { kind: "Empty" }): ModelClaim {
  const uid = newId(world, "c");
  return {
    uid,
    isTerminating: false,
    isOwned: true,
    disk,
    prepared: undefined,
    setAside: undefined,
    filledFor: undefined,
  };
}

/** Ids are never used twice within a course of events. */
export function newId(world: World, kind: "m" | "p" | "c"): string {
  return `${kind}${String(world.nextId++)}`;
}

export function slotAt(world: World, ordinal: number): Slot {
  const slot = world.slots[ordinal];
  if (!slot) throw new Error(`the model has no place for ordinal ${String(ordinal)}`);
  return slot;
}

/** A copy to change. What never changes in place (disks, operations, steps) is shared. */
export function copyWorld(world: World): World {
  return {
    ...world,
    slots: world.slots.map(({ pod, claim, isDown, isHidden }) => ({
      pod: pod && { ...pod },
      claim: claim && { ...claim },
      isDown,
      isHidden,
    })),
    members: world.members.map((member) => ({ ...member })),
    recorded: { ...world.recorded },
  };
}
