import type { ModelEvent } from "./environment.ts";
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

/** What may go wrong, or change its mind. */
export type FaultKind =
  /** A node stands still: the process is out of reach, and so is the kubelet. */
  | "node down"
  /** The operator gets no answer from a pod that is well. */
  | "pod hidden"
  /** The pod is deleted by somebody else. */
  | "eviction"
  /** Pod and claim are gone. */
  | "disk gone"
  /** The data are gone, the owner file is there. */
  | "disk wiped"
  /** Somebody deletes the claim while the pod uses it. */
  | "claim deleted"
  /** Ten minutes go by. */
  | "time"
  /** Somebody scales the StatefulSet down. */
  | "set shrunk"
  /** Somebody removes a member. */
  | "member removed"
  /** Another voter wins an election. */
  | "election"
  | "resize"
  | "template"
  /** The spec gets a quota that the data exceeds. */
  | "quota lowered"
  /** Admission begins to reject new pods. */
  | "pods refused"
  /** Somebody changes an object of the cluster. */
  | "object changed"
  /** The API server does not take a write of the operator, for however long. */
  | "write refused"
  /** Somebody asks for a restore in place. */
  | "restore asked"
  /** Its EtcdRestore fails, or somebody deletes it. */
  | "restore given up"
  /** A recovery is withdrawn, or one of its backups fails. */
  | "recovery upset"
  /** The Job that fetches the backup fails. */
  | "job failed";

type SlotFaultKind = Extract<
  FaultKind,
  "node down" | "pod hidden" | "eviction" | "disk gone" | "disk wiped" | "claim deleted"
>;

export interface FaultOptions {
  readonly kinds: readonly FaultKind[];
  /** What may be wanted. */
  readonly sizes: readonly number[];
}

/** Everything that may go wrong in this world, one thing each. */
export function possibleFaults(world: World, options: FaultOptions): readonly ModelEvent[] {
  return options.kinds.flatMap((kind) => {
    switch (kind) {
      case "resize":
        return options.sizes
          .filter((size) => size !== world.desiredSize)
          .map((size) => createEvent(world, `size ${String(size)} is wanted`, (next) => (next.desiredSize = size)));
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
          : [createEvent(world, "somebody changes an object", (next) => (next.isDrifted = true))];
      case "write refused":
        // It befalls a step when the operator comes to it.
        return [];
      case "restore asked":
      case "restore given up":
      case "job failed":
        return restoreFault(world, kind);
      case "recovery upset":
        return recoveryFaults(world);
      case "time":
        return hasPendingTimeout(world) ? [createEvent(world, "10 minutes go by", passTime)] : [];
      case "election":
        return elections(world);
      case "set shrunk":
        return scaleDowns(world);
      case "member removed":
        return removals(world);
      case "node down":
      case "pod hidden":
      case "eviction":
      case "disk gone":
      case "disk wiped":
      case "claim deleted":
        return world.slots.flatMap((slot, ordinal) => slotFault(world, kind, slot, ordinal));
    }
  });
}

/** What may get well at any time. */
export function possibleRecoveries(world: World): readonly ModelEvent[] {
  const slots = world.slots.flatMap((slot, ordinal) => {
    if (!slot.isDown && !slot.isHidden) return [];
    return [createEvent(world, `${ordinal} is back`, (next) => recover(slotAt(next, ordinal)))];
  });
  return [
    ...slots,
    ...(world.arePodsRefused ? [createEvent(world, "pods are admitted", (next) => (next.arePodsRefused = false))] : []),
    ...(world.refused.length > 0 ? [createEvent(world, "writes are taken again", (next) => (next.refused = []))] : []),
    ...(world.backedOff.length > 0
      ? [createEvent(world, "it is time to try again", (next) => (next.backedOff = []))]
      : []),
  ];
}

/**
 * Nothing is wrong any more, and the template is one that runs. But what is refused to an object that nothing else depends
 * on goes on being refused: the rest has to get there without it.
 */
export function endFaults(world: World): World {
  const next = copyWorld(world);
  next.arePodsRefused = false;
  next.refused = isUnusable(world.applied) ? [] : world.refused.filter((key) => isNonessential(world, key));
  next.backedOff = next.refused;
  for (const slot of next.slots) if (slot.isDown || slot.isHidden) recover(slot);
  if (isUnusable(next.template)) next.template = TEMPLATES.first;
  return next;
}

const isUnusable = (template: number): boolean => template === TEMPLATES.bad || template === LOW_QUOTA_TEMPLATE;

/** A restore in place cannot be without the template: it says whose data a pod is for. */
function isNonessential({ restore, recovery, recorded, appliedIncarnation }: World, refusal: string): boolean {
  const isChangingIncarnation =
    recorded.restoring !== undefined ||
    restore?.isAbandoned === false ||
    recovery?.isCurrent === true ||
    appliedIncarnation !== recorded.incarnation;
  return refusal.startsWith("ApplyObject") && !(isChangingIncarnation && refusal.includes("StatefulSet"));
}

/** Makes everything old that is under way or out of reach. */
export function passTime(world: World): void {
  const { recorded } = world;
  if (recorded.operation) recorded.operation = { ...recorded.operation, startedMs: LONG_AGO_MS };
  for (const pod of nonMemberPods(world)) pod.isOld = true;
  if (world.job?.state === "Failed") world.job = { ...world.job, state: "FailedLongAgo" };
}

/** More than one restore after the other, to a number that the exploration can bear. */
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
          `restore ${incarnation} is asked for`,
          (next) => (next.restore = { incarnation, isAbandoned: false }),
        ),
      ];
    }
    case "restore given up":
      if (isOver) return [];
      return [
        createEvent(world, `restore ${restore.incarnation} is given up`, (next) => {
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

/** Pods that are no part of the cluster, and perhaps do not answer. How old the others are matters to nobody. */
function nonMemberPods({ slots, members }: World): readonly ModelPod[] {
  return slots.flatMap(({ pod }, ordinal) => {
    return pod && !members.some((member) => member.ordinal === ordinal) ? [pod] : [];
  });
}

function recover(slot: Slot): void {
  slot.isDown = false;
  slot.isHidden = false;
  if (slot.pod) slot.pod.isOld = false;
}

function scaleDowns(world: World): readonly ModelEvent[] {
  const { replicas = 0 } = world;
  const sizes = new Set([0, replicas - 1].filter((size) => size >= 0 && size < replicas));
  return [...sizes].map((size) => createEvent(world, `the set is scaled to ${size}`, (next) => (next.replicas = size)));
}

function removals(world: World): readonly ModelEvent[] {
  return world.members.flatMap(({ id, ordinal }) => {
    const next = copyWorld(world);
    const isDone = changeMembers(next, { kind: "RemoveMember", memberId: id, ordinal });
    return isDone ? [{ label: `somebody removes member ${ordinal}`, world: next }] : [];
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
  switch (kind) {
    case "node down":
      return slot.pod && !slot.isDown ? faultEvent((next) => (next.isDown = true)) : [];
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
  if (pod) pod.isUp = false;
}

function createEvent(world: World, label: string, change: (next: World) => void): ModelEvent {
  const next = copyWorld(world);
  change(next);
  return { label, world: next };
}
