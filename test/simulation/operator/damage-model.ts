import type { MemberStatus } from "#/operator/types/cluster/etcd-cluster-status.ts";
import type { FaultReport } from "#/operator/types/cluster/fault-report.ts";
import { timestamp } from "#/operator/types/condition.ts";
import type { ModelEvent } from "./environment.ts";
import { operationWorlds } from "./node-model.ts";
import { hasDisk, hasMajority, isAlive, isServing } from "./raft-model.ts";
import {
  LONG_AGO_MS,
  NOW_MS,
  type ModelMember,
  type Slot,
  type World,
  copyWorld,
  healthyWorld,
  slotAt,
} from "./world.ts";

const FINDINGS = [{ file: "1.val", reason: "corrupt" }];
const SINCE = timestamp(NOW_MS);

/**
 * Returns a cluster at rest and at the start of each operation that keeps its data. Each has every given set of damaged
 * members, of which the first can or cannot start again, with and without `spec.autoReplace.damagedData`.
 */
export function damagedWorlds(size: number, sets: readonly (readonly number[])[]): readonly World[] {
  const started = operationWorlds(size).filter(({ members, restore }) => members.length > 0 && !restore);
  return [healthyWorld(size, size, 0), ...started].flatMap((start) =>
    sets.flatMap((ordinals) =>
      [true, false].flatMap((replacesDamaged) =>
        [true, false].map((blocksStart) => {
          const world = { ...copyWorld(start), replacesDamaged };
          for (const { claim } of ordinals.map((ordinal) => slotAt(world, ordinal)))
            if (claim)
              Object.assign(claim, {
                damage: "Found",
                blocksStart: blocksStart && claim === slotAt(world, ordinals[0]).claim,
              });
          return world;
        }),
      ),
    ),
  );
}

/** Checks whether the member reports damage, or would if it were running. */
export function isKnownDamaged(world: World, member: ModelMember): boolean {
  return hasDisk(world, member) && hasFinding(slotAt(world, member.ordinal));
}

function hasFinding({ claim }: Slot): boolean {
  return claim?.damage === "Found" || claim?.damage === "Repaired";
}

/** Returns the voters that have their disks, and no known damage. */
export function intactVoters(world: World): readonly ModelMember[] {
  return world.members.filter(
    (member) => !member.isLearner && hasDisk(world, member) && !isKnownDamaged(world, member),
  );
}

/** Returns the faults that the process of a slot reports. */
export function observedFaults(world: World, slot: Slot): FaultReport {
  if (world.replacesDamaged === undefined) return {};
  const pass = slot.pod?.pass;
  const request = pass && `${pass.purpose}/${SINCE}/${pass.isOld ? LONG_AGO_MS : NOW_MS}`;
  return {
    damage: hasFinding(slot) ? FINDINGS : [],
    ...(slot.pod?.isRefusing && { refusesToStart: true }),
    ...(pass && { verification: { request, state: pass.state } }),
  };
}

/** Returns the status rows of the damaged members. The status has a row for each pod that should exist. */
export function recordedDamage(world: World): readonly MemberStatus[] {
  if (world.replacesDamaged === undefined) return [];
  return world.members
    .filter((member) => isKnownDamaged(world, member) && member.ordinal < (world.replicas ?? Infinity))
    .map(({ id, ordinal }) => {
      return {
        name: `x-${ordinal}`,
        id,
        phase: "Running",
        healthy: true,
        damage: { since: SINCE, findings: FINDINGS },
      };
    });
}

/** Begins a requested pass, and returns whether a running member has accepted the request. */
export function beginPass(world: World, podUid: string, request: string): boolean {
  const slot = world.slots.find(({ pod }) => pod?.uid === podUid);
  if (!slot?.pod?.isUp || slot.pod.isRefusing || slot.isDown || slot.claim?.disk.kind !== "Owned") return false;
  slot.pod.pass = { purpose: request.split("/")[0], state: "Running", isOld: false };
  return true;
}

/** Returns the next event of a requested pass, or of a leader that meets its damage while it sends a snapshot. */
export function nextDamageEvent(world: World): ModelEvent | undefined {
  if (world.replacesDamaged === undefined) return undefined;
  const verifying = world.slots.findIndex(({ pod, isDown }) => pod?.pass?.state === "Running" && !isDown);
  if (verifying >= 0)
    return slotEvent(world, verifying, "a requested pass ends on", (slot) => {
      endPass(slot);
      slot.pod.pass = { ...slot.pod.pass, state: slot.claim?.damage ? "Damaged" : "Clean" };
    });
  const leader = world.members.find(({ id }) => id === world.leader);
  const isSnapshotDue = world.members.some((member) => !member.isCaughtUp && isAlive(world, member));
  if (!leader || !isSnapshotDue || !isServing(world) || slotAt(world, leader.ordinal).claim?.damage !== "Latent")
    return undefined;
  return slotEvent(world, leader.ordinal, "a snapshot meets the damage of", endPass);
}

/** Checks whether the leader can send a snapshot. The model leaves it to the operator to choose one that can. */
export function canLeaderSendSnapshot({ members, leader, slots }: World): boolean {
  return members.every(({ id, ordinal }) => id !== leader || slots[ordinal]?.claim?.damage === undefined);
}

/** Ends a pass over all data of a slot, after which its member reports exactly the damage that is there. */
export function endPass({ claim }: Slot): void {
  if (claim?.damage === "Latent") claim.damage = "Found";
  if (claim?.damage === "Repaired") claim.damage = undefined;
}

/** Returns the ends of the background passes that change a member's report. They can occur at any time. */
export function backgroundPasses(world: World): readonly ModelEvent[] {
  return world.members.flatMap((member) => {
    const { damage } = slotAt(world, member.ordinal).claim ?? {};
    if ((damage !== "Latent" && damage !== "Repaired") || !isAlive(world, member)) return [];
    return [slotEvent(world, member.ordinal, "a background pass ends on", endPass)];
  });
}

/**
 * Returns the faults of the running members' data: a bit flips unnoticed, a damaged member exits on an entry and
 * refuses to start, or a user repairs the files by hand before the operator has asked for a pass.
 */
export function damageFaults(world: World): readonly ModelEvent[] {
  return world.members.flatMap((member) => {
    const { ordinal } = member;
    const { pod, claim } = slotAt(world, ordinal);
    if (!isAlive(world, member)) return [];
    if (!claim.damage) return [slotEvent(world, ordinal, "a bit flips on", (slot) => (slot.claim.damage = "Latent"))];
    if (claim.damage === "Repaired") return [];
    const exit = slotEvent(world, ordinal, "an entry needs the damaged record of", (slot) => {
      Object.assign(slot.claim, { damage: "Found", blocksStart: true });
      Object.assign(slot.pod, { isUp: false, pass: undefined });
    });
    const repair = slotEvent(world, ordinal, "a user repairs the files of", (slot) => {
      Object.assign(slot.claim, { damage: "Repaired", blocksStart: false });
    });
    return claim.damage === "Found" && !pod.pass ? [exit, repair] : [exit];
  });
}

/** Checks whether damage remains that the operator may not or cannot repair without risking data. */
export function isDamageBeyondRepair(world: World): boolean {
  if (!world.members.some((member) => isKnownDamaged(world, member))) return false;
  if (!world.replacesDamaged || world.desiredSize === 0 || intactVoters(world).length === 0) return true;
  const canRun = (member: ModelMember): boolean =>
    hasDisk(world, member) && !slotAt(world, member.ordinal).pod?.isRefusing;
  if (world.members.filter(({ isLearner }) => !isLearner).length < 3 || !hasMajority(world, canRun)) return true;
  // The operator does not count on a volume that a user has deleted.
  return intactVoters(world).some(({ ordinal }) => slotAt(world, ordinal).claim?.isTerminating);
}

function slotEvent(world: World, ordinal: number, label: string, change: (slot: Slot) => void): ModelEvent {
  const next = copyWorld(world);
  change(slotAt(next, ordinal));
  return { label: `${label} ${ordinal}`, world: next };
}
