import type { Claim, Observation, Pod } from "#/operator/plan/cluster/observation.ts";
import type { ObservedNode } from "#/operator/plan/cluster/observed-node.ts";
import type { Step } from "#/operator/plan/cluster/step.ts";
import { timestamp } from "#/operator/types/condition.ts";
import { hasDisk, hasMajority, isAlive } from "./raft-model.ts";
import { mustHold } from "./violation.ts";
import {
  LONG_AGO_MS,
  TEMPLATES,
  type NodeView,
  type Slot,
  copyWorld,
  type World,
  emptyWorld,
  healthyWorld,
  slotAt,
} from "./world.ts";

/** The operations that are crossed with node failures, as changes to a healthy cluster with one spare slot. */
const OPERATIONS: Readonly<Record<string, (world: World) => void>> = {
  scaleUp: (world) => world.desiredSize++,
  scaleDown: (world) => (world.desiredSize = 1),
  hibernate: (world) => (world.desiredSize = 0),
  resume: (world) => {
    world.replicas = 0;
    world.leader = undefined;
    for (const slot of world.slots) slot.pod = undefined;
  },
  rollOut: (world) => (world.template = TEMPLATES.next),
  renew: (world) => world.storage++,
  replaceDisk: (world) => Object.assign(slotAt(world, world.desiredSize - 1), { pod: undefined, claim: undefined }),
  restore: (world) => (world.restore = { incarnation: 1, isAbandoned: false }),
};

/** Returns a new cluster, and a healthy cluster at the start of each operation. */
export function operationWorlds(size: number): readonly World[] {
  const started = Object.values(OPERATIONS).map((begin) => {
    const world = healthyWorld(size + 1, size, 0);
    begin(world);
    return world;
  });
  // A renewal needs three members.
  return [emptyWorld(size, size), ...started.filter(({ storage }) => storage === 0 || size >= 3)];
}

/**
 * Returns a cluster with `spec.autoReplace` at rest, and at the start of each operation that keeps its data. For a
 * restore, the model has no Job that waits for a deleted Node.
 */
export function autoReplaceWorlds(size: number): readonly World[] {
  const started = operationWorlds(size).filter(({ members, restore }) => members.length > 0 && !restore);
  return [healthyWorld(size, size, 0), ...started].map((world) => ({ ...world, hasAutoReplace: true }));
}

/** Returns a copy in which the Nodes of these ordinals have just been deleted. */
export function withDeletedNodes(world: World, ordinals: readonly number[]): World {
  const next = copyWorld(world);
  for (const ordinal of ordinals) deleteNode(slotAt(next, ordinal));
  return next;
}

/** Deletes a slot's Node, and gives the slot a new one. On a live machine, the pod runs until Kubernetes removes it. */
export function deleteNode(slot: Slot): void {
  if (slot.claim) slot.claim.nodeGone = "Recently";
  if (slot.pod && slot.isDown) slot.pod.isUp = false;
  slot.isDown = false;
  slot.isCordoned = false;
}

/** Returns each state with each view that the operator can have of the nodes. */
export function withNodeViews(worlds: readonly World[]): readonly World[] {
  const views: readonly NodeView[] = ["Exact", "Late", "Forbidden"];
  return views.flatMap((nodeView) => worlds.map((world) => ({ ...world, nodeView })));
}

/** Returns what the operator observes about the node of a pod. */
export function observedPodNode(world: World, ordinal: number): Pick<Pod, "node" | "isUnscheduled"> {
  if (!world.nodeView) return {};
  return slotAt(world, ordinal).pod?.isPending ? { isUnscheduled: true } : { node: observedNode(world, ordinal) };
}

/** Returns what the operator observes about the node that a volume is tied to. */
export function observedVolumeNode(world: World, ordinal: number): Pick<Claim, "node"> {
  return world.nodeView && world.nodeView !== "Forbidden" ? { node: observedNode(world, ordinal) } : {};
}

/** Returns the status rows of the members whose Node has been missing for long. The others count from now. */
export function observedGoneNodes(world: World): Pick<Observation["recorded"], "members"> {
  if (!world.slots.some(({ claim }) => claim?.nodeGone === "LongAgo")) return {};
  const members = world.slots.flatMap(({ claim }, ordinal) => {
    if (claim?.nodeGone !== "LongAgo") return [];
    const goneNode = { name: observedNode(world, ordinal).name, since: GONE_SINCE };
    return [{ name: `x-${String(ordinal)}`, phase: "Unreachable", healthy: false, goneNode } as const];
  });
  return { members };
}

const GONE_SINCE = timestamp(LONG_AGO_MS);

function observedNode(world: World, ordinal: number): ObservedNode {
  const { isDown, isCordoned, pod, claim } = slotAt(world, ordinal);
  const name = `node-${String(ordinal)}`;
  if (world.nodeView === "Forbidden") return { name, state: "Unknown" };
  if (claim?.nodeGone) return { name, state: "Gone" };
  const isNoticed = world.nodeView === "Exact" || pod?.isOld === true;
  return { name, state: isDown && isNoticed ? "Unreachable" : "Ready", isCordoned };
}

/**
 * Checks the deletion of a claim that holds a member's data, which only `spec.autoReplace` permits. The rules for the
 * other members apply to a fresh observation only, because a member can fail at any time after the operator has looked.
 */
export function checkAutoReplace(world: World, ordinal: number, isFresh: boolean): void {
  const { claim, pod } = slotAt(world, ordinal);
  const deletion = `DeleteClaim ${String(ordinal)}`;
  mustHold(world.hasAutoReplace, `${deletion}, which holds a member's data`);
  mustHold(claim?.nodeGone !== undefined, `${deletion}, whose Node exists`);
  mustHold(world.nodeView !== "Forbidden", `${deletion}, whose Node the operator cannot read`);
  mustHold(claim?.nodeGone === "LongAgo", `${deletion} before nodeGoneFor has passed`);
  mustHold(pod?.isPending !== false, `${deletion}, whose pod may still run`);
  if (!isFresh) return;
  const hasQuorum = hasMajority(world, (member) => member.ordinal !== ordinal && isAlive(world, member));
  mustHold(hasQuorum, `${deletion}, although the others have no quorum`);
  const changing = world.members.find((member) => {
    if (member.ordinal === ordinal) return false;
    const other = slotAt(world, member.ordinal);
    if (member.isLearner || other.claim?.isTerminating) return true;
    // A replacement whose new node is lost too cannot go on, and must not hold up the others.
    return !hasDisk(world, member) && !other.isDown && !other.claim?.nodeGone;
  });
  mustHold(!changing, `${deletion} while member ${String(changing?.ordinal)} is being replaced`);
}

/** Checks that the operator stops no member for an operation that a dead or cordoned node would keep from finishing. */
export function checkStopCanFinish(world: World, step: Step): void {
  const { slots, members, nodeView, recorded } = world;
  const isCordonKnown = (ordinal: number): boolean => nodeView !== "Forbidden" && slotAt(world, ordinal).isCordoned;
  if (step.kind === "BeginReplacement" && step.survivor === undefined && !recorded.restoring) {
    const stuck = slots.findIndex(({ pod, isDown }) => isDown && pod?.isPending === false);
    mustHold(stuck < 0, `a restore begins, although pod ${String(stuck)} is on a dead node and cannot stop`);
    const { claim, isDown } = slotAt(world, 0);
    const isSeedBlocked = isCordonKnown(0) || (isDown && nodeView === "Exact");
    mustHold(!claim || !isSeedBlocked, "a restore begins, although no Job can run on the first volume's node");
  }
  if (step.kind !== "DeletePod") return;
  const member = members.find(({ ordinal }) => slots[ordinal]?.pod?.uid === step.uid);
  const isStranded = member && !member.isLearner && isAlive(world, member) && isCordonKnown(member.ordinal);
  mustHold(!isStranded, `DeletePod ${step.name}, whose next pod cannot start on its cordoned node`);
}
