import { backgroundPasses, damageFaults, endPass } from "./damage-model.ts";
import { createEvent, type ModelEvent } from "./environment.ts";
import { deleteNode } from "./node-model.ts";
import { changeMembers, hasDisk, isAlive, isServing } from "./raft-model.ts";
import { recoveryFaults } from "./recovery-model.ts";
import {
  LONG_AGO_MS,
  type ModelPod,
  TEMPLATES,
  LOW_QUOTA_TEMPLATE,
  type Slot,
  type World,
  copyWorld,
  slotAt,
} from "./world.ts";

/** The failures and spec changes that the explorer can inject. */
export type FaultKind =
  /** A node freezes, which makes both the process and the kubelet unreachable. */
  | "node down"
  /** A node is cordoned. */
  | "cordon"
  /** A Node is deleted for good, and a new one takes its place. */
  | "node deleted"
  /** The operator gets no response from a healthy pod. */
  | "pod hidden"
  /** The operator gets no response from any pod. The links return one at a time. */
  | "operator cut off"
  /** A member's data is damaged, makes it exit, or is repaired by hand. */
  | "damage"
  /** A third party deletes the pod. */
  | "eviction"
  /** The pod and its claim are lost. */
  | "disk gone"
  /** The member's data is lost, but the file that records the volume's owner remains. */
  | "disk wiped"
  /** A third party deletes the claim while the pod uses it. */
  | "claim deleted"
  /** Ten minutes pass. */
  | "time"
  /** A third party scales the StatefulSet down. */
  | "set shrunk"
  /** A third party removes a member. */
  | "member removed"
  /** Another voter wins an election. */
  | "election"
  | "resize"
  | "template"
  /** The spec gets a quota that the data exceeds. */
  | "quota lowered"
  /** Admission begins to reject new pods. */
  | "pods refused"
  /** A third party changes an object of the cluster. */
  | "object changed"
  /** The API server rejects one of the operator's writes for an arbitrary time. */
  | "write refused"
  /** A user requests an in-place restore. */
  | "restore asked"
  /** The EtcdRestore fails or is deleted. */
  | "restore given up"
  /**
   * The request to rebuild the cluster from a surviving member is withdrawn, or one of the backups for that recovery
   * fails.
   */
  | "recovery upset"
  /** The Job that fetches the backup fails. */
  | "job failed";

type SlotFaultKind = Extract<
  FaultKind,
  "node down" | "cordon" | "node deleted" | "pod hidden" | "eviction" | "disk gone" | "disk wiped" | "claim deleted"
>;

export interface FaultOptions {
  readonly kinds: readonly FaultKind[];
  /** The cluster sizes that the spec may request. */
  readonly sizes: readonly number[];
}

/** Returns one event for each fault that is possible in this state. */
export function possibleFaults(world: World, options: FaultOptions): readonly ModelEvent[] {
  return options.kinds.flatMap((kind) => {
    switch (kind) {
      case "resize":
        return options.sizes
          .filter((size) => size !== world.desiredSize)
          .map((size) => createEvent(world, `size ${String(size)} is requested`, (next) => (next.desiredSize = size)));
      case "template":
        return Object.values(TEMPLATES)
          .filter((template) => template !== world.template)
          .map((template) => createEvent(world, `template ${String(template)}`, (next) => (next.template = template)));
      case "quota lowered":
        return [createEvent(world, kind, (next) => (next.template = LOW_QUOTA_TEMPLATE))];
      case "pods refused":
        return [createEvent(world, kind, (next) => (next.arePodsRefused = true))];
      case "object changed":
        return world.isDrifted
          ? []
          : [createEvent(world, "a third party changes an object", (next) => (next.isDrifted = true))];
      case "write refused":
        // The explorer injects this fault when the operator executes a step.
        return [];
      case "restore asked":
      case "restore given up":
      case "job failed":
        return restoreFault(world, kind);
      case "recovery upset":
        return recoveryFaults(world);
      case "damage":
        return damageFaults(world);
      case "operator cut off":
        return [createEvent(world, kind, cutOffOperator)];
      case "time":
        return hasPendingTimeout(world) ? [createEvent(world, "10 minutes pass", passTime)] : [];
      case "election":
        return elections(world);
      case "set shrunk":
        return scaleDowns(world);
      case "member removed":
        return removals(world);
      case "node down":
      case "cordon":
      case "node deleted":
      case "pod hidden":
      case "eviction":
      case "disk gone":
      case "disk wiped":
      case "claim deleted":
        return world.slots.flatMap((slot, ordinal) => slotFault(world, kind, slot, ordinal));
    }
  });
}

/** Returns the events that clear a fault or end a delay. They can occur at any time. */
export function possibleRecoveries(world: World): readonly ModelEvent[] {
  const slots = world.slots.flatMap((slot, ordinal) => {
    if (!slot.isDown && !slot.isHidden && !slot.isCordoned) return [];
    return [createEvent(world, `${ordinal} is back`, (next) => recover(slotAt(next, ordinal)))];
  });
  return [
    ...slots,
    ...(world.replacesDamaged === undefined ? [] : backgroundPasses(world)),
    ...world.slots.flatMap(({ claim }, ordinal) => {
      if (claim?.nodeGone !== "Recently") return [];
      return [createEvent(world, `nodeGoneFor passes for ${ordinal}`, (next) => ageGoneNode(slotAt(next, ordinal)))];
    }),
    ...(world.arePodsRefused ? [createEvent(world, "pods are admitted", (next) => (next.arePodsRefused = false))] : []),
    ...(world.refused.length > 0
      ? [createEvent(world, "writes are accepted again", (next) => (next.refused = []))]
      : []),
    ...(world.backedOff.length > 0 ? [createEvent(world, "the backoff expires", (next) => (next.backedOff = []))] : []),
  ];
}

/**
 * Returns a copy in which all faults have stopped and the template is usable. As an exception, nonessential writes stay
 * rejected unless the StatefulSet has an unusable template. The rest of the cluster has to converge without those
 * writes.
 */
export function endFaults(world: World): World {
  const next = copyWorld(world);
  next.arePodsRefused = false;
  next.refused = isUnusable(world.appliedTemplate) ? [] : world.refused.filter((key) => isNonessential(world, key));
  next.backedOff = next.refused;
  for (const slot of next.slots) if (slot.isDown || slot.isHidden || slot.isCordoned) recover(slot);
  for (const slot of next.slots) endPass(slot);
  // Where `spec.autoReplace` cannot act, the user deletes the claim and the pod.
  if (!next.hasAutoReplace || next.nodeView === "Forbidden")
    for (const slot of next.slots) if (slot.claim?.nodeGone) Object.assign(slot, { pod: undefined, claim: undefined });
  if (isUnusable(next.template)) next.template = TEMPLATES.first;
  return next;
}

const isUnusable = (template: number): boolean => template === TEMPLATES.bad || template === LOW_QUOTA_TEMPLATE;

/**
 * Checks whether the cluster can converge without the rejected write. An in-place restore needs the StatefulSet's
 * template, because the template determines whether a pod serves the former or the restored data.
 */
function isNonessential({ restore, recovery, recorded, appliedIncarnation }: World, refusal: string): boolean {
  const isChangingIncarnation =
    recorded.restoring !== undefined ||
    restore?.isAbandoned === false ||
    recovery?.isCurrent === true ||
    appliedIncarnation !== recorded.incarnation;
  return refusal.startsWith("ApplyObject") && !(isChangingIncarnation && refusal.includes("StatefulSet"));
}

/** Lets the timeouts expire: of the operation, a failed Job, deleted Nodes, passes and the pods that are not members. */
export function passTime(world: World): void {
  const { recorded } = world;
  if (recorded.operation) recorded.operation = { ...recorded.operation, startedMs: LONG_AGO_MS };
  for (const pod of nonMemberPods(world)) pod.isOld = true;
  if (world.job?.state === "Failed") world.job = { ...world.job, state: "FailedLongAgo" };
  for (const slot of world.slots) ageGoneNode(slot);
  for (const { pod } of world.slots) if (pod?.pass) pod.pass = { ...pod.pass, isOld: true };
}

function cutOffOperator({ slots }: World): void {
  for (const slot of slots) slot.isHidden ||= slot.pod !== undefined;
}

function ageGoneNode({ claim }: Slot): void {
  if (claim?.nodeGone) claim.nodeGone = "LongAgo";
}

/** The limit on consecutive restores. It allows more than one, but keeps the state space manageable. */
const MAX_RESTORES = 2;

function restoreFault(
  world: World,
  kind: Extract<FaultKind, "restore asked" | "restore given up" | "job failed">,
): readonly ModelEvent[] {
  const { restore, recorded, job } = world;
  const isOver =
    restore?.isAbandoned !== false || (restore.incarnation === recorded.incarnation && !recorded.restoring);
  switch (kind) {
    case "restore asked": {
      const incarnation = (restore?.incarnation ?? 0) + 1;
      if (!isOver || incarnation > MAX_RESTORES) return [];
      return [
        createEvent(
          world,
          `restore ${incarnation} is requested`,
          (next) => (next.restore = { incarnation, isAbandoned: false }),
        ),
      ];
    }
    case "restore given up":
      if (isOver) return [];
      return [
        createEvent(world, `restore ${restore.incarnation} is abandoned`, (next) => {
          next.restore = { incarnation: restore.incarnation, isAbandoned: true };
        }),
      ];
    case "job failed":
      if (job?.state !== "Running") return [];
      return [createEvent(world, "the Job fails", (next) => (next.job = { ...job, state: "Failed" }))];
  }
}

function hasPendingTimeout(world: World): boolean {
  const { operation } = world.recorded;
  if (operation && operation.startedMs !== LONG_AGO_MS) return true;
  if (world.job?.state === "Failed") return true;
  return nonMemberPods(world).some((pod) => !pod.isOld);
}

/** Returns the pods that are not members, which may also be unresponsive. The age of the other pods has no effect. */
function nonMemberPods({ slots, members }: World): readonly ModelPod[] {
  return slots.flatMap(({ pod }, ordinal) => {
    return pod && !members.some((member) => member.ordinal === ordinal) ? [pod] : [];
  });
}

function recover(slot: Slot): void {
  slot.isDown = false;
  slot.isCordoned = false;
  slot.isHidden = false;
  if (slot.pod) slot.pod.isOld = false;
}

function scaleDowns(world: World): readonly ModelEvent[] {
  const { replicas = 0 } = world;
  const sizes = new Set([0, replicas - 1].filter((size) => size >= 0 && size < replicas));
  return [...sizes].map((size) =>
    createEvent(world, `the StatefulSet is scaled to ${size}`, (next) => (next.replicas = size)),
  );
}

function removals(world: World): readonly ModelEvent[] {
  return world.members.flatMap(({ id, ordinal }) => {
    const next = copyWorld(world);
    const isDone = changeMembers(next, { kind: "RemoveMember", memberId: id, ordinal });
    return isDone ? [{ label: `a third party removes member ${ordinal}`, world: next }] : [];
  });
}

function elections(world: World): readonly ModelEvent[] {
  if (!isServing(world)) return [];
  return world.members.flatMap((member) => {
    if (member.isLearner || member.joint === "outgoing" || member.id === world.leader || !isAlive(world, member))
      return [];
    return [createEvent(world, `${String(member.ordinal)} is elected`, (next) => (next.leader = member.id))];
  });
}

function slotFault(world: World, kind: SlotFaultKind, slot: Slot, ordinal: number): readonly ModelEvent[] {
  const faultEvent = (change: (slot: Slot) => void): readonly ModelEvent[] => [
    createEvent(world, `${kind} ${String(ordinal)}`, (next) => change(slotAt(next, ordinal))),
  ];
  const holdsMemberData = world.members.some((member) => member.ordinal === ordinal && hasDisk(world, member));
  // A deleted Node cannot fail again. Its successor can, once it has the slot's new volume.
  if (slot.claim?.nodeGone && ["node down", "cordon", "node deleted"].includes(kind)) return [];
  switch (kind) {
    case "node down":
      // In a run with nodes, one that holds only a volume can die too.
      return (slot.pod ?? (world.nodeView && slot.claim)) && !slot.isDown
        ? faultEvent((next) => (next.isDown = true))
        : [];
    case "cordon":
      return slot.claim && !slot.isCordoned ? faultEvent((next) => (next.isCordoned = true)) : [];
    case "node deleted":
      return slot.claim ? faultEvent(deleteNode) : [];
    case "pod hidden":
      return slot.pod && !slot.isHidden ? faultEvent((next) => (next.isHidden = true)) : [];
    case "eviction":
      return slot.pod && !slot.pod.isTerminating && !slot.isDown ? faultEvent((next) => (next.pod = undefined)) : [];
    case "disk gone":
      if (!slot.claim || (slot.claim.disk.kind === "Empty" && slot.claim.prepared === undefined)) return [];
      return faultEvent((next) => {
        next.pod = undefined;
        next.claim = undefined;
      });
    case "disk wiped":
      return holdsMemberData ? faultEvent(wipe) : [];
    case "claim deleted":
      return slot.claim && !slot.claim.isTerminating && holdsMemberData
        ? faultEvent((next) => {
            if (next.claim) next.claim.isTerminating = true;
          })
        : [];
  }
}

function wipe({ pod, claim }: Slot): void {
  if (claim?.disk.kind === "Owned") claim.disk = { ...claim.disk, kind: "Lost" };
  if (claim) Object.assign(claim, { damage: undefined, blocksStart: false });
  if (pod) Object.assign(pod, { isUp: false, pass: undefined });
}
