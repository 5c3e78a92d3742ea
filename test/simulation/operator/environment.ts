import { canLeaderSendSnapshot, nextDamageEvent } from "./damage-model.ts";
import {
  incarnationView,
  isAlive,
  isJoint,
  isQuorate,
  isServing,
  leaveJoint,
  diskIncarnation,
  changeMembers,
} from "./raft-model.ts";
import { nextRecoveryEvent } from "./recovery-model.ts";
import {
  TEMPLATES,
  type ModelMember,
  type Slot,
  type World,
  copyWorld,
  newClaim,
  newId,
  newPod,
  slotAt,
} from "./world.ts";

/** An event that Kubernetes or Raft causes without the operator, and the resulting state. */
export interface ModelEvent {
  readonly label: string;
  readonly world: World;
}

/**
 * Returns the next event that occurs without a fault. If several events are possible, a fixed order selects one. The
 * explorer still covers other orders, because a node can be temporarily down, which is a fault, and the operator can
 * act before or after any of these events.
 */
export function nextEnvironmentEvent(world: World): ModelEvent | undefined {
  return (
    nextRaftEvent(world) ??
    nextSlotEvent(world) ??
    nextJobEvent(world) ??
    nextRecoveryEvent(world) ??
    nextDamageEvent(world)
  );
}

/**
 * Completes the restore Job. The Job writes the restored data next to the existing data on the disk, which it leaves
 * unchanged.
 */
function nextJobEvent(world: World): ModelEvent | undefined {
  const { job, slots } = world;
  if (job?.state !== "Running" || !slots[0]?.claim || slots[0].isDown || slots[0].isCordoned) return undefined;
  return createEvent(world, "the Job is done", (next) => {
    next.job = { ...job, state: "Done" };
    const { claim } = slotAt(next, 0);
    if (claim && diskIncarnation(claim) !== job.incarnation) claim.prepared = job.incarnation;
  });
}

function nextRaftEvent(world: World): ModelEvent | undefined {
  const voters = world.members.filter(({ isLearner }) => !isLearner);
  const leader = voters.find(({ id }) => id === world.leader);
  if (world.leader !== undefined && !(leader && isAlive(world, leader))) {
    return createEvent(world, "the leader is gone", (next) => (next.leader = undefined));
  }
  if (isJoint(world) && isServing(world))
    return createEvent(world, "the cluster leaves the joint configuration", leaveJoint);
  if (world.leader === undefined && isQuorate(world)) {
    const candidate = voters.find((voter) => isAlive(world, voter) && voter.joint !== "outgoing");
    if (candidate)
      return createEvent(world, `elects ${String(candidate.ordinal)}`, (next) => (next.leader = candidate.id));
  }
  const { pending } = world;
  if (pending && isServing(world) && !isJoint(world)) {
    return createEvent(world, `${pending.kind} takes effect late`, (next) => {
      changeMembers(next, pending);
      next.pending = undefined;
    });
  }
  const learner = world.members.find((member) => member.isLearner && !member.isCaughtUp && isAlive(world, member));
  if (!learner || !isServing(world) || !canLeaderSendSnapshot(world)) return undefined;
  return createEvent(world, `${learner.id} catches up`, (next) => {
    for (const member of next.members) if (member.id === learner.id) member.isCaughtUp = true;
  });
}

/**
 * Returns the next pod or claim event. A slot holds the pod and the claim of one ordinal. Teardown starts at the
 * highest ordinal, and startup at the lowest.
 */
function nextSlotEvent(world: World): ModelEvent | undefined {
  const ordinals = world.slots.map((_, ordinal) => ordinal);
  for (const ordinal of ordinals.toReversed()) {
    const action = teardownAction(world, ordinal, slotAt(world, ordinal));
    if (action)
      return createEvent(world, `${action.label} ${ordinal}`, (next) => action.change(next, slotAt(next, ordinal)));
  }
  for (const ordinal of ordinals) {
    const action = startupAction(world, ordinal, slotAt(world, ordinal));
    if (action)
      return createEvent(world, `${action.label} ${ordinal}`, (next) => action.change(next, slotAt(next, ordinal)));
  }
  return undefined;
}

interface SlotAction {
  readonly label: string;
  readonly change: (world: World, slot: Slot) => void;
}

function teardownAction(world: World, ordinal: number, { pod, claim, isDown }: Slot): SlotAction | undefined {
  // A pod that cannot be scheduled does not protect its claim.
  const isStranded = claim?.nodeGone !== undefined && pod?.isPending === true;
  const isInUse = (pod !== undefined && !isStranded) || (ordinal === 0 && world.job !== undefined);
  if (!isInUse && claim?.isTerminating)
    return { label: "claim is removed", change: (_, slot) => (slot.claim = undefined) };
  if (pod && claim?.nodeGone && !pod.isPending)
    return { label: "pod of a deleted Node is removed", change: (_, slot) => (slot.pod = undefined) };
  const isCondemned = ordinal >= (world.replicas ?? Infinity);
  if (pod && isCondemned && !pod.isTerminating) return { label: "pod starts terminating", change: terminatePod };
  // Only the kubelet can finish the deletion of a pod that is bound to its node.
  if (!pod?.isTerminating || (isDown && !pod.isPending)) return undefined;
  return { label: "pod is removed", change: (_, slot) => (slot.pod = undefined) };
}

function startupAction(
  world: World,
  ordinal: number,
  { pod, claim, isDown, isCordoned }: Slot,
): SlotAction | undefined {
  if (!pod)
    return ordinal < (world.replicas ?? 0) && !world.arePodsRefused
      ? { label: "pod is created", change: createPod }
      : undefined;
  if (isDown) return undefined;
  const isSchedulable = !isCordoned && claim !== undefined && !claim.nodeGone;
  if (pod.isPending) return isSchedulable ? { label: "pod is scheduled", change: schedulePod } : undefined;
  if (!pod.isUp) return pod.template === TEMPLATES.bad ? undefined : { label: "process starts", change: startProcess };
  const disk = claim?.disk;
  if (disk?.kind === "Granted" && disk.podUid === pod.uid && disk.incarnation === pod.incarnation)
    return { label: "permit is used", change: usePermit };
  const hasLeftovers = claim?.setAside !== undefined || claim?.prepared !== undefined;
  return hasLeftovers && isServingAt(world, ordinal)
    ? { label: "leftover data is removed", change: discardLeftovers }
    : undefined;
}

function isServingAt(world: World, ordinal: number): boolean {
  const incarnation = diskIncarnation(slotAt(world, ordinal).claim);
  const view = incarnation === undefined ? undefined : incarnationView(world, incarnation);
  return (
    view?.members.some((member) => member.ordinal === ordinal && isAlive(view, member)) === true && isServing(view)
  );
}

/**
 * Removes the data that a restore has set aside or prepared on a volume. That data is unnecessary once the volume's
 * member serves requests.
 */
function discardLeftovers(_: World, { claim }: Slot): void {
  if (claim) Object.assign(claim, { setAside: undefined, prepared: undefined });
}

function createPod(world: World, slot: Slot): void {
  slot.claim ??= newClaim(world);
  slot.pod = newPod(world);
  slot.pod.isPending =
    slot.isCordoned || slot.claim.nodeGone !== undefined || (slot.isDown && world.nodeView === "Exact");
}

function schedulePod(_: World, { pod }: Slot): void {
  if (pod) pod.isPending = false;
}

function terminatePod(_: World, { pod }: Slot): void {
  if (pod) pod.isTerminating = true;
}

function startProcess(_: World, { pod, claim }: Slot): void {
  if (pod) {
    pod.isRefusing = claim?.blocksStart === true;
    pod.isUp = true;
    pod.isOld = false;
  }
}

/**
 * Bootstraps or joins the cluster with a permit, which is the operator's single-use permission to start a member. A
 * permit for a member that was removed has no effect.
 */
function usePermit(world: World, { pod, claim }: Slot): void {
  if (claim?.disk.kind !== "Granted") return;
  const { memberId, incarnation } = claim.disk;
  if (memberId === undefined) {
    const id = newId(world, "m");
    bootstrap(world, incarnation, { id, ordinal: 0, isLearner: false, isCaughtUp: true, hasRun: true, joint: "both" });
    claim.disk = { kind: "Owned", incarnation, memberId: id };
    return;
  }
  const member = incarnationView(world, incarnation).members.find(({ id }) => id === memberId);
  if (!member) {
    claim.disk = { ...claim.disk, podUid: "none" };
    return;
  }
  replaceMember(world, incarnation, { ...member, hasRun: true });
  if (pod) pod.isOld = false;
  claim.disk = { kind: "Owned", incarnation, memberId };
}

function bootstrap(world: World, incarnation: number, member: ModelMember): void {
  if (incarnation !== world.recorded.incarnation) {
    world.otherIncarnations = [
      ...world.otherIncarnations.filter((other) => other.incarnation !== incarnation),
      { incarnation, members: [member] },
    ];
    return;
  }
  world.members = [member];
  world.leader = member.id;
  // Any pending change was proposed to the members of another incarnation, that is, to the cluster that a restore has
  // replaced.
  world.pending = undefined;
}

function replaceMember(world: World, incarnation: number, member: ModelMember): void {
  const withMember = (members: readonly ModelMember[]): ModelMember[] =>
    members.map((existing) => (existing.id === member.id ? member : existing));
  if (incarnation === world.recorded.incarnation) world.members = withMember(world.members);
  else
    world.otherIncarnations = world.otherIncarnations.map((other) =>
      other.incarnation === incarnation ? { incarnation, members: withMember(other.members) } : other,
    );
}

export function createEvent(world: World, label: string, action: (next: World) => void): ModelEvent {
  const next = copyWorld(world);
  action(next);
  return { label, world: next };
}
