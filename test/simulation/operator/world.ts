import type { Operation } from "#/operator/plan/cluster/operation.ts";
import type { MemberStep } from "./raft-model.ts";

/** Pod templates. A pod with the bad template never starts, and the others run. */
export const TEMPLATES = { first: 0, bad: 1, next: 2 } as const;

/** A pod template that starts normally, but has a quota below the size of the data. */
export const LOW_QUOTA_TEMPLATE = 3;

/** The fixed current time of the model. Anything that counts as old started at `LONG_AGO_MS`. */
export const NOW_MS = 0;
export const LONG_AGO_MS = -660_000;

/**
 * The state of a cluster and its environment, as far as it matters to the planner: the EtcdCluster with its status, the
 * Kubernetes objects, the contents of the disks, and the Raft membership. Functions of the model modify a copy.
 */
export interface World {
  desiredSize: number;
  /** The desired pod template, which is derived from the spec. */
  template: number;
  /** The template of the StatefulSet. */
  appliedTemplate: number;
  /** `spec.storage.generation`, with `renewal: Automatic`. A claim of another generation needs a renewal. */
  storage: number;
  /** The generation in the StatefulSet's claim template, which is immutable. */
  appliedStorage: number;
  /** Whether a third party has changed another object of the cluster, so that it differs from its desired state. */
  isDrifted: boolean;
  /** Whether admission rejects every new pod. */
  arePodsRefused: boolean;
  /** The steps that the API server rejects, by `refusalKey`. */
  refused: readonly string[];
  /** The steps that were rejected, now or earlier, and that the operator does not retry yet. */
  backedOff: readonly string[];
  /** `spec.replicas` of the StatefulSet, if there is one. Pods without a StatefulSet keep running. */
  replicas: number | undefined;
  /** One slot for every possible ordinal. */
  slots: Slot[];
  /** The members by ordinal, with a voter before its successor. Empty until the cluster is bootstrapped. */
  members: ModelMember[];
  leader: string | undefined;
  /**
   * The members of other incarnations, whose data may still be on disks, and whose pods may still run. An incarnation
   * is a cluster's data from its creation or an in-place restore until the next such restore.
   */
  otherIncarnations: readonly OtherIncarnation[];
  /** The incarnation that the StatefulSet's template is for. */
  appliedIncarnation: number;
  /** The most recently requested in-place restore, identified by the incarnation that it starts. */
  restore: ModelRestore | undefined;
  /** `spec.recovery`, if it was ever written. */
  recovery: ModelRecovery | undefined;
  /** Whether the cluster must adopt the disks of incarnation 0, which a deleted EtcdCluster left behind. */
  isAdopting: boolean;
  /** The Job that restores a backup into the first volume. */
  job: ModelJob | undefined;
  /** The status of the EtcdCluster. */
  recorded: ModelStatus;
  /** A membership change that was proposed but got no response. It may still take effect. */
  pending: MemberStep | undefined;
  /** What the operator learns about nodes. Undefined in the runs in which it observes none. */
  nodeView: NodeView | undefined;
  /** Whether `spec.autoReplace.nodeGoneFor` is set. */
  hasAutoReplace: boolean;
  /** `spec.autoReplace.damagedData`. Undefined in the runs without damage, in which no member reports any. */
  replacesDamaged: boolean | undefined;
  nextId: number;
}

/**
 * - Exact: a node that is down is reported as unreachable at once.
 * - Late: it is still reported as ready, as in the first minute after its death.
 * - Forbidden: the operator may not read Nodes or PersistentVolumes.
 */
export type NodeView = "Exact" | "Late" | "Forbidden";

/** The members of an incarnation that an in-place restore replaces, or that a failed restore created. */
export interface OtherIncarnation {
  readonly incarnation: number;
  readonly members: readonly ModelMember[];
}

/** The Job that prepares an incarnation's data next to the existing data on the first volume. */
export interface ModelJob {
  readonly incarnation: number;
  readonly state: "Running" | "Done" | "Failed" | "FailedLongAgo";
}

/** A request to rebuild the cluster from one member. It starts incarnation 1. */
export interface ModelRecovery {
  readonly ordinal: number;
  /** False once the request is withdrawn, or the operator has observed that the cluster serves. */
  readonly isCurrent: boolean;
  /**
   * The members' backups, by ordinal. Stale means that the member has accepted writes since its backup was verified.
   */
  readonly backups: readonly ("None" | "Pending" | "Whole" | "Stale" | "Failed")[];
  /**
   * The volumes' backups by ordinal, once the recovery has started. Ended means that the backup is verified, or that
   * there is no data to back up.
   */
  readonly volumes: readonly ("Unwanted" | "None" | "Pending" | "Ended")[];
}

export interface ModelRestore {
  readonly incarnation: number;
  /** Whether its EtcdRestore has failed or was deleted. */
  readonly isAbandoned: boolean;
}

/** The pod, claim and node of one ordinal. The claim's volume is tied to that node, or to a deleted one. */
export interface Slot {
  pod: ModelPod | undefined;
  claim: ModelClaim | undefined;
  /** Whether the node is unresponsive. Its processes are frozen, and its kubelet makes no progress. */
  isDown: boolean;
  /** Whether the node is cordoned. Its pod keeps running, but no new pod can start on it. */
  isCordoned: boolean;
  /** Whether the pod is unreachable for the operator, although it is healthy. */
  isHidden: boolean;
}

export interface ModelPod {
  uid: string;
  isTerminating: boolean;
  template: number;
  /** The incarnation whose data the pod serves. */
  incarnation: number;
  /** Whether it is not bound to its node yet, because the node was down, cordoned or gone when the pod was created. */
  isPending: boolean;
  /** Whether its process is running. */
  isUp: boolean;
  /** Whether it has been in its current state for a long time. */
  isOld: boolean;
  /** Whether its process runs no member, because of damage. */
  isRefusing: boolean;
  /** The last pass over its data that the operator has requested, for the damaged member with the ID `purpose`. */
  pass:
    { readonly purpose: string; readonly state: "Running" | "Clean" | "Damaged"; readonly isOld: boolean } | undefined;
}

export interface ModelClaim {
  uid: string;
  isTerminating: boolean;
  disk: Disk;
  /** The `spec.storage.generation` that it was made for. */
  storage: number;
  /** Whether its label names this EtcdCluster. */
  isOwned: boolean;
  /** The incarnation for which a restore has prepared data next to the existing data. */
  prepared: number | undefined;
  /** The incarnation whose data is set aside until the data that replaced it is being served. */
  setAside: number | undefined;
  /** The incarnation for which the operator has recorded on the claim that the backup is restored. */
  filledFor: number | undefined;
  /** When the volume's Node was deleted, if it was. Long ago means that `spec.autoReplace.nodeGoneFor` has passed. */
  nodeGone: "Recently" | "LongAgo" | undefined;
  /** Latent damage is not reported yet. After a repair by hand, the member reports its finding until a pass has ended. */
  damage: "Latent" | "Found" | "Repaired" | undefined;
  /** Whether the damage keeps the member from starting again. */
  blocksStart: boolean;
}

/**
 * The contents of a disk, and their incarnation.
 * - Granted: the pod has accepted a permit, which is the operator's permission to start a member, but the member has
 *   not started. `memberId` is undefined for a permit to bootstrap the cluster.
 * - Owned: the disk holds a member's data.
 * - Lost: the disk still records its member, but the data is gone.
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
  /** Whether the member has caught up with the leader. */
  isCaughtUp: boolean;
  /** Whether the member has ever run. If so, the other members rely on the entries that it has acknowledged. */
  hasRun: boolean;
  /** The half of a joint configuration that the member belongs to: the outgoing one, the incoming one, or both. */
  joint: "outgoing" | "incoming" | "both";
}

export interface ModelStatus {
  incarnation: number;
  /** The replacement in progress, the incarnation that it can roll back to, and whether the seed's volume is chosen. */
  restoring: { readonly formerIncarnation: number | undefined; readonly isChosen?: true } | undefined;
  hasClusterId: boolean;
  /** The pod of the seed, which is the member that bootstraps the cluster, and whether that member has started. */
  seed: { podUid: string; started: boolean } | undefined;
  operation: Operation | undefined;
}

/** Returns the state before the operator's first step. */
export function emptyWorld(capacity: number, desiredSize: number): World {
  return {
    desiredSize,
    template: TEMPLATES.first,
    appliedTemplate: TEMPLATES.first,
    storage: 0,
    appliedStorage: 0,
    isDrifted: false,
    arePodsRefused: false,
    refused: [],
    backedOff: [],
    replicas: undefined,
    slots: Array.from({ length: capacity }, () => ({
      pod: undefined,
      claim: undefined,
      isDown: false,
      isCordoned: false,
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
    recorded: { incarnation: 0, restoring: undefined, hasClusterId: false, seed: undefined, operation: undefined },
    pending: undefined,
    nodeView: undefined,
    hasAutoReplace: false,
    replacesDamaged: undefined,
    nextId: 1,
  };
}

/** Returns a healthy cluster of `size` members, led by the member with the ordinal `leader`. */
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
  world.recorded.hasClusterId = true;
  return world;
}

/** Returns the volumes that a deleted cluster left behind, and a new EtcdCluster that must adopt them. */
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
    recorded: { incarnation: 1, restoring: undefined, hasClusterId: false, seed: undefined, operation: undefined },
  };
}

export function newPod(world: World): ModelPod {
  const { appliedTemplate: template, appliedIncarnation: incarnation } = world;
  return {
    uid: newId(world, "p"),
    isTerminating: false,
    template,
    incarnation,
    isPending: false,
    isUp: false,
    isOld: false,
    isRefusing: false,
    pass: undefined,
  };
}

export function newClaim(world: World, disk: Disk = { kind: "Empty" }): ModelClaim {
  const uid = newId(world, "c");
  return {
    uid,
    isTerminating: false,
    storage: world.appliedStorage,
    isOwned: true,
    disk,
    prepared: undefined,
    setAside: undefined,
    filledFor: undefined,
    nodeGone: undefined,
    damage: undefined,
    blocksStart: false,
  };
}

/** Returns an ID that is unique within one sequence of events. */
export function newId(world: World, kind: "m" | "p" | "c"): string {
  return `${kind}${String(world.nextId++)}`;
}

export function slotAt(world: World, ordinal: number): Slot {
  const slot = world.slots[ordinal];
  if (!slot) throw new Error(`the model has no slot for ordinal ${String(ordinal)}`);
  return slot;
}

/** Returns a copy that can be modified. Values that never change in place (disks, operations, steps) are shared. */
export function copyWorld(world: World): World {
  return {
    ...world,
    slots: world.slots.map(({ pod, claim, isDown, isCordoned, isHidden }) => ({
      pod: pod && { ...pod },
      claim: claim && { ...claim },
      isDown,
      isCordoned,
      isHidden,
    })),
    members: world.members.map((member) => ({ ...member })),
    recorded: { ...world.recorded },
  };
}
