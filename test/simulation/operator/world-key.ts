import type { Operation } from "#/operator/plan/cluster/operation.ts";
import type { MemberStep } from "./raft-model.ts";
import { type Disk, LONG_AGO_MS, type ModelMember, type Slot, type World } from "./world.ts";

/**
 * Returns the canonical key of a state. Two states have the same key if they are indistinguishable. The value of an ID
 * is irrelevant, so a member is encoded by its position in the list, and a pod by its ordinal. "x" stands for a member
 * or pod that is gone. This function runs for millions of states, so it uses plain loops.
 */
export function worldKey(world: World): string {
  const { desiredSize, template, appliedTemplate, replicas, slots, members, recorded, pending, leader } = world;
  const { hasClusterId, seed, operation } = recorded;
  let key = `${desiredSize} ${template}${appliedTemplate} ${replicas ?? "-"}|`;
  if (world.nodeView) key += world.nodeView;
  if (world.hasAutoReplace) key += "a";
  if (world.replacesDamaged !== undefined) key += world.replacesDamaged ? "D" : "K";
  if (world.storage + world.appliedStorage > 0) key += `s${world.storage}${world.appliedStorage}`;
  if (world.isDrifted) key += "d";
  if (world.arePodsRefused) key += "r";
  if (world.refused.length + world.backedOff.length > 0) key += `${world.refused.join()};${world.backedOff.join()}|`;
  for (const member of members) key += memberKey(member, leader);
  for (const slot of slots) key += slotKey(world, slot);
  const { recovery } = world;
  if (recovery)
    key += `|${recovery.isCurrent ? recovery.ordinal : "x"}${recovery.backups.join()}${recovery.volumes.join()}`;
  if (world.restore || recovery || world.isAdopting) key += incarnationKey(world);
  key += hasClusterId ? "|c" : "|";
  if (seed) key += (seed.started ? "S" : "s") + podRef(world, seed.podUid);
  if (operation) key += operationKey(world, operation);
  return pending ? `${key}~${stepKey(world, pending)}` : key;
}

/**
 * Returns the part of the key that describes incarnations, which are the generations of a cluster's data. Only a
 * restore, a recovery or an adoption leads to more than one incarnation.
 */
function incarnationKey({ recorded, restore, job, appliedIncarnation, slots, otherIncarnations }: World): string {
  const { incarnation, restoring } = recorded;
  let key = `|${incarnation}${appliedIncarnation}${restoring?.formerIncarnation ?? "-"}${restore?.incarnation ?? "-"}${restore?.isAbandoned ? "x" : ""}`;
  if (restoring?.isChosen) key += "=";
  if (job) key += job.state + job.incarnation;
  for (const { pod, claim } of slots) {
    key += `/${pod?.incarnation ?? "-"}`;
    if (!claim) continue;
    const { disk, prepared = "-", setAside = "-", filledFor = "-", isOwned } = claim;
    key += `${isOwned ? "" : "!"}${disk.kind === "Empty" ? "-" : disk.incarnation}${prepared}${setAside}${filledFor}`;
  }
  for (const other of otherIncarnations) {
    // An incarnation whose disks are all gone cannot affect anything.
    if (
      !slots.some(({ claim }) => claim && claim.disk.kind !== "Empty" && claim.disk.incarnation === other.incarnation)
    )
      continue;
    key += `|${other.incarnation}`;
    for (const member of other.members) key += memberKey(member, undefined);
  }
  return key;
}

function memberKey(
  { id, ordinal, isLearner, isCaughtUp, hasRun, joint }: ModelMember,
  leader: string | undefined,
): string {
  const flags =
    (isLearner ? 1 : 0) + (isCaughtUp ? 2 : 0) + (hasRun ? 4 : 0) + (id === leader ? 8 : 0) + JOINT_CODES[joint] * 16;
  return `${ordinal}${String.fromCharCode(64 + flags)}`;
}

const JOINT_CODES = { both: 0, outgoing: 1, incoming: 2 } as const;

function slotKey(world: World, { pod, claim, isDown, isCordoned, isHidden }: Slot): string {
  let key = (isDown ? "/!" : "/") + (isHidden ? "?" : "") + (isCordoned ? "#" : "");
  if (pod) {
    const flags = (pod.isTerminating ? 1 : 0) + (pod.isUp ? 2 : 0) + (pod.isOld ? 4 : 0) + pod.template * 8;
    key += String.fromCharCode(64 + flags) + (pod.isPending ? "^" : "") + (pod.isRefusing ? "%" : "");
    if (pod.pass) key += `(${memberRef(world, pod.pass.purpose)}${pod.pass.state}${pod.pass.isOld ? "old" : ""})`;
  }
  if (!claim) return key;
  if (claim.storage > 0) key += `s${claim.storage}`;
  if (claim.nodeGone) key += claim.nodeGone;
  if (claim.damage) key += claim.damage + (claim.blocksStart ? "!" : "");
  return key + (claim.isTerminating ? "t" : "c") + diskKey(world, claim.disk);
}

function diskKey(world: World, disk: Disk): string {
  switch (disk.kind) {
    case "Empty":
      return "E";
    case "Granted":
      return `G${memberRef(world, disk.memberId)}${podRef(world, disk.podUid) === "x" ? "x" : ""}`;
    case "Lost":
      return `L${memberRef(world, disk.memberId)}`;
    case "Owned":
      return `O${memberRef(world, disk.memberId)}`;
  }
}

function operationKey(world: World, { type, phase, target, memberId, podUid, startedMs }: Operation): string {
  const age = startedMs === LONG_AGO_MS ? "old" : "";
  return `|${type}${phase}${target}${memberRef(world, memberId)}${podRef(world, podUid)}${age}`;
}

function stepKey(world: World, step: MemberStep): string {
  switch (step.kind) {
    case "AddLearner":
      return `${step.kind}${step.ordinal}`;
    case "MoveLeader":
      return step.kind + memberRef(world, step.from.memberId) + memberRef(world, step.to.memberId);
    case "FinishReplace":
      return step.kind + memberRef(world, step.memberId) + memberRef(world, step.successorId);
    case "Promote":
    case "RemoveMember":
    case "StartReplace":
      return step.kind + memberRef(world, step.memberId);
  }
}

function memberRef({ members, otherIncarnations }: World, id: string | undefined): string {
  if (id === undefined) return "-";
  const index = members.findIndex((member) => member.id === id);
  if (index >= 0) return String(index);
  const other = otherIncarnations.find((candidate) => candidate.members.some((member) => member.id === id));
  return other ? `${other.incarnation}.${other.members.findIndex((member) => member.id === id)}` : "x";
}

function podRef({ slots }: World, uid: string | undefined): string {
  if (uid === undefined) return "-";
  const index = slots.findIndex(({ pod }) => pod?.uid === uid);
  return index < 0 ? "x" : String(index);
}
