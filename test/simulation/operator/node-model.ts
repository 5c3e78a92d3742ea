import type { Claim, Pod } from "../../../operator/plan/cluster/observation.ts";
import type { ObservedNode } from "../../../operator/plan/cluster/observed-node.ts";
import type { Step } from "../../../operator/plan/cluster/step.ts";
import { isAlive } from "./raft-model.ts";
import { mustHold } from "./violation.ts";
import { TEMPLATES, type NodeView, type World, emptyWorld, healthyWorld, slotAt } from "./world.ts";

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
  return [emptyWorld(size, size), ...started];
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

function observedNode(world: World, ordinal: number): ObservedNode {
  const { isDown, isCordoned, pod } = slotAt(world, ordinal);
  const name = `node-${String(ordinal)}`;
  if (world.nodeView === "Forbidden") return { name, state: "Unknown" };
  const isNoticed = world.nodeView === "Exact" || pod?.isOld === true;
  return { name, state: isDown && isNoticed ? "Unreachable" : "Ready", isCordoned };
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
