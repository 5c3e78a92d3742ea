import type { Step } from "#/operator/plan/cluster/step.ts";
import { type ModelClaim, type ModelMember, type ModelPod, type World, newId, slotAt } from "./world.ts";

/** The steps that the server executes. */
export type MemberStep = Extract<
  Step,
  { kind: "AddLearner" | "Promote" | "MoveLeader" | "RemoveMember" | "StartReplace" | "FinishReplace" }
>;

/** Checks whether the member's process is running with its own data, and can communicate. */
export function isAlive(world: World, { id, ordinal }: ModelMember): boolean {
  const { pod, claim, isDown } = slotAt(world, ordinal);
  if (isDown || pod?.isUp !== true || pod.isTerminating || pod.incarnation !== diskIncarnation(claim)) return false;
  return !pod.isRefusing && claim?.disk.kind === "Owned" && claim.disk.memberId === id;
}

/**
 * Returns the incarnation that the volume's data belongs to. An incarnation is a cluster's data from its creation or an
 * in-place restore until the next such restore.
 */
export function diskIncarnation(claim: ModelClaim | undefined): number | undefined {
  return claim && claim.disk.kind !== "Empty" ? claim.disk.incarnation : undefined;
}

/** Returns a view of the state that contains only the members of one incarnation. */
export function incarnationView(world: World, incarnation: number): World {
  if (incarnation === world.recorded.incarnation) return world;
  const members = world.otherIncarnations.find((other) => other.incarnation === incarnation)?.members ?? [];
  const leader = members.find((member) => !member.isLearner && isAlive(world, member));
  return { ...world, members: [...members], leader: leader?.id, pending: undefined };
}

/** Checks whether a restore has prepared data for the pod's incarnation, and the old data is still in place. */
export function hasPreparedRestore({ incarnation }: ModelPod, claim: ModelClaim): boolean {
  return claim.prepared === incarnation && diskIncarnation(claim) !== incarnation;
}

/** Checks whether the member's data still exists on its disk. */
export function hasDisk({ slots }: World, { id, ordinal }: ModelMember): boolean {
  const disk = slots[ordinal]?.claim?.disk;
  return disk?.kind === "Owned" && disk.memberId === id;
}

/**
 * Checks whether a majority of the voters satisfies `predicate`. A joint configuration needs a majority in both halves.
 */
export function hasMajority({ members }: World, predicate: (member: ModelMember) => boolean): boolean {
  return (["outgoing", "incoming"] as const).every((half) => {
    const voters = members.filter(({ isLearner, joint }) => !isLearner && (joint === "both" || joint === half));
    return voters.filter(predicate).length > voters.length / 2;
  });
}

/** Checks whether Raft can commit. */
export function isQuorate(world: World): boolean {
  return hasMajority(world, (member) => isAlive(world, member));
}

/** Checks whether the cluster has a live leader and a quorum. */
export function isServing(world: World): boolean {
  const leader = world.members.find(({ id }) => id === world.leader);
  return leader !== undefined && isAlive(world, leader) && isQuorate(world);
}

/** Checks whether the cluster is in a joint configuration. */
export function isJoint({ members }: World): boolean {
  return members.some(({ joint }) => joint !== "both");
}

/** Leaves the joint configuration, so that only the incoming one remains. */
export function leaveJoint(world: World): void {
  world.members = world.members.filter(({ joint }) => joint !== "outgoing");
  for (const member of world.members) member.joint = "both";
  if (!world.members.some(({ id }) => id === world.leader)) world.leader = undefined;
}

/**
 * Applies a membership change as the server does, and returns whether it took effect. A rejected change has no effect.
 */
export function changeMembers(world: World, step: MemberStep): boolean {
  if (!isServing(world) || isJoint(world)) return false;
  switch (step.kind) {
    case "AddLearner":
      return addLearner(world, step.ordinal);
    case "StartReplace":
      return startReplace(world, step.memberId);
    case "Promote":
      return promote(world, step.memberId);
    case "FinishReplace":
      return finishReplace(world, step.memberId, step.successorId);
    case "RemoveMember":
      return remove(world, step.memberId);
    case "MoveLeader":
      return moveLeader(world, step.from.memberId, step.to.memberId);
  }
}

function addLearner(world: World, ordinal: number): boolean {
  const voters = world.members.filter(({ isLearner }) => !isLearner);
  const alive = voters.filter((voter) => isAlive(world, voter)).length;
  if (world.members.some((member) => member.ordinal === ordinal)) return false;
  if (voters.length > 1 && alive <= (voters.length + 1) / 2) return false;
  return admitLearner(world, ordinal);
}

function startReplace(world: World, replaced: string): boolean {
  const voter = world.members.find(({ id, isLearner }) => id === replaced && !isLearner);
  return voter !== undefined && admitLearner(world, voter.ordinal);
}

/** Adds a learner. The server allows only one at a time. */
function admitLearner(world: World, ordinal: number): boolean {
  if (world.members.some(({ isLearner }) => isLearner)) return false;
  world.members.push({
    id: newId(world, "m"),
    ordinal,
    isLearner: true,
    isCaughtUp: false,
    hasRun: false,
    joint: "both",
  });
  world.members.sort((a, b) => a.ordinal - b.ordinal || Number(a.isLearner) - Number(b.isLearner));
  return true;
}

function promote(world: World, learner: string): boolean {
  const member = world.members.find(({ id }) => id === learner);
  if (!member?.isLearner || !member.isCaughtUp) return false;
  if (world.members.some(({ id, ordinal }) => id !== learner && ordinal === member.ordinal)) return false;
  enterJoint(world, [member], []);
  return true;
}

function finishReplace(world: World, replaced: string, successor: string): boolean {
  const outgoing = world.members.find(({ id, isLearner }) => id === replaced && !isLearner);
  const incoming = world.members.find(({ id }) => id === successor);
  if (!outgoing || !incoming?.isLearner || !incoming.isCaughtUp) return false;
  if (outgoing.id === world.leader) return false;
  enterJoint(world, [incoming], [outgoing]);
  return true;
}

/** Removes a member, subject to etcd's strict reconfiguration check. A leader transfers its leadership first. */
function remove(world: World, removedId: string): boolean {
  const member = world.members.find(({ id }) => id === removedId);
  if (!member) return false;
  if (member.isLearner) {
    world.members = world.members.filter(({ id }) => id !== removedId);
    return true;
  }
  const others = world.members.filter(({ id, isLearner }) => id !== removedId && !isLearner);
  const alive = others.filter((voter) => isAlive(world, voter));
  const [newLeader] = alive;
  if (!newLeader || alive.length <= others.length / 2) return false;
  if (world.leader === removedId) world.leader = newLeader.id;
  enterJoint(world, [], [member]);
  return true;
}

function moveLeader(world: World, from: string, to: string): boolean {
  const newLeader = world.members.find(({ id, isLearner }) => id === to && !isLearner);
  if (world.leader !== from || !newLeader || !isAlive(world, newLeader)) return false;
  world.leader = to;
  return true;
}

/**
 * Enters a joint configuration, which needs only the old quorum. Leaves it immediately if the new configuration also
 * has a quorum.
 */
function enterJoint(world: World, incoming: readonly ModelMember[], outgoing: readonly ModelMember[]): void {
  for (const member of incoming) {
    member.isLearner = false;
    member.joint = "incoming";
  }
  for (const member of outgoing) member.joint = "outgoing";
  if (isQuorate(world)) leaveJoint(world);
}
