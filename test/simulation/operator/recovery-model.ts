import type { ModelEvent } from "./environment.ts";
import { isAlive, isServing } from "./raft-model.ts";
import { mustHold } from "./violation.ts";
import { type ModelRecovery, type World, copyWorld, healthyWorld } from "./world.ts";
import type { Recovery } from "#/operator/plan/cluster/seeding/replacement.ts";

/**
 * The incarnation that a recovery starts. A recovery rebuilds a cluster from one surviving member after the quorum is
 * lost. Like an in-place restore, it starts a new incarnation of the cluster's data.
 */
export const RECOVERED_INCARNATION = 1;

/**
 * Returns clusters that have lost their quorum, and in which the user has named the first or the last member as the
 * survivor. None, one or all of the missing members are on unresponsive nodes and may return at any moment. The other
 * missing members have lost their disks.
 */
export function lostQuorumWorlds(size: number): readonly World[] {
  const lostCount = Math.ceil(size / 2);
  return [0, size - 1].flatMap((ordinal) =>
    [0, 1, lostCount].map((unresponsiveCount) => {
      const world = healthyWorld(size, size, 0);
      const slots = ordinal === 0 ? world.slots.slice(-lostCount) : world.slots.slice(0, lostCount);
      for (const [index, slot] of slots.entries())
        Object.assign(slot, index < unresponsiveCount ? { isDown: true } : { pod: undefined, claim: undefined });
      world.leader = undefined;
      world.recovery = { ordinal, isCurrent: true, backups: world.slots.map(() => "None"), volumes: [] };
      return world;
    }),
  );
}

/**
 * Returns the recovery as the operator observes it. Every member is at revision 1, so a stale backup is at revision 0.
 */
export function observedRecovery({ ordinal: survivor, isCurrent, backups, volumes }: ModelRecovery): Recovery {
  const snapshots = [backups, volumes].flatMap((states) =>
    states.flatMap((state, ordinal) =>
      ["None", "Unwanted"].includes(state) ? [] : [snapshot(ordinal, states === volumes, state)],
    ),
  );
  return { member: `x-${survivor}`, isCurrent, snapshots };
}

/** Sets the state of a member's backup. */
export function setMemberBackup(world: World, ordinal: number, state: ModelRecovery["backups"][number]): World {
  world.recovery &&= { ...world.recovery, backups: world.recovery.backups.with(ordinal, state) };
  return world;
}

/** Sets the state of a volume's backup. */
export function setVolumeBackup(world: World, ordinal: number, state: ModelRecovery["volumes"][number]): World {
  world.recovery &&= { ...world.recovery, volumes: world.recovery.volumes.with(ordinal, state) };
  return world;
}

/** Records which volumes must be backed up. */
export function requestVolumeBackups(world: World, ordinals: readonly number[] = []): void {
  if (world.recovery?.isCurrent !== true) return;
  const volumes = world.slots.map((_, ordinal) => (ordinals.includes(ordinal) ? "None" : "Unwanted"));
  world.recovery = { ...world.recovery, volumes };
}

/** Invalidates the recovery request. Also clears its backups, which reduces the number of states. */
export function cancelRecovery(world: World): World {
  world.recovery &&= { ...world.recovery, isCurrent: false, backups: world.slots.map(() => "None"), volumes: [] };
  return world;
}

/** Returns the next event of a recovery: a backup completes, or a client writes because the quorum has returned. */
export function nextRecoveryEvent(world: World): ModelEvent | undefined {
  const pendingOrdinal = world.recovery?.volumes.indexOf("Pending") ?? -1;
  if (pendingOrdinal >= 0)
    return {
      label: `volume ${pendingOrdinal} is read`,
      world: setVolumeBackup(copyWorld(world), pendingOrdinal, "Ended"),
    };
  if (!world.recovery || world.recorded.incarnation === RECOVERED_INCARNATION) return undefined;
  for (const ordinal of runningMembers(world)) {
    const state = world.recovery.backups[ordinal];
    if (state === "Pending")
      return { label: `backup ${ordinal} is verified`, world: setMemberBackup(copyWorld(world), ordinal, "Whole") };
    if (state === "Whole" && isServing(world))
      return { label: `${ordinal} accepts a write`, world: setMemberBackup(copyWorld(world), ordinal, "Stale") };
  }
  return undefined;
}

/** Returns the faults of a recovery: the request is withdrawn, or the backup of a running member fails. */
export function recoveryFaults(world: World): readonly ModelEvent[] {
  if (world.recovery?.isCurrent !== true) return [];
  const failures = world.recovery.backups.flatMap((state, ordinal) =>
    state === "Pending"
      ? [{ label: `backup ${ordinal} fails`, world: setMemberBackup(copyWorld(world), ordinal, "Failed") }]
      : [],
  );
  return [{ label: "the recovery is withdrawn", world: cancelRecovery(copyWorld(world)) }, ...failures];
}

/** Checks whether a recovery is requested and nothing blocks it. */
export function isRecoveryDue(world: World): boolean {
  const { recovery, desiredSize, recorded } = world;
  if (recovery?.isCurrent !== true || desiredSize === 0 || recorded.incarnation === RECOVERED_INCARNATION) return false;
  const running = runningMembers(world);
  const hasUnusableBackup = running.some((ordinal) => ["Failed", "Stale"].includes(recovery.backups[ordinal] ?? ""));
  const isSurvivorVoting = world.members.some(
    (member) => member.ordinal === recovery.ordinal && !member.isLearner && isAlive(world, member),
  );
  return isSurvivorVoting && !hasUnusableBackup;
}

/** Checks the preconditions for stopping a cluster in order to rebuild it from `survivor`. */
export function checkRecovery(world: World, survivor: number): void {
  const { recovery, slots } = world;
  mustHold(recovery?.isCurrent === true, "a recovery begins that nobody asks for");
  mustHold(recovery.ordinal === survivor, "the cluster is rebuilt from a member that was not named");
  mustHold(!isServing(world), "a cluster that serves is rebuilt");
  for (const ordinal of [survivor, ...runningMembers(world).filter((running) => slots[running]?.isHidden === false)]) {
    const state = recovery.backups[ordinal];
    mustHold(state === "Whole", `the pods are stopped while the backup of ${ordinal} is ${state}`);
  }
}

/**
 * Checks that all former data is backed up when the operator permits the new cluster to start, because that data is
 * deleted afterward.
 */
export function checkVolumesBackedUp({ recovery, slots, recorded }: World): void {
  if (recovery?.isCurrent !== true || recorded.incarnation !== RECOVERED_INCARNATION) return;
  for (const [ordinal, { claim }] of slots.entries()) {
    if (
      claim?.isTerminating !== false ||
      claim.disk.kind === "Empty" ||
      claim.disk.incarnation === RECOVERED_INCARNATION
    )
      continue;
    const isBackedUp =
      ["Whole", "Stale"].includes(recovery.backups[ordinal] ?? "") || recovery.volumes[ordinal] === "Ended";
    mustHold(isBackedUp, `the data of volume ${ordinal} are to go without a backup`);
  }
}

function runningMembers(world: World): readonly number[] {
  return world.members.filter((member) => isAlive(world, member)).map(({ ordinal }) => ordinal);
}

function snapshot(ordinal, fromVolume, state) {
  const fields = { ordinal, fromVolume, name: `b-${ordinal}`, raftTerm: 1, raftIndex: 1, message: "" };
  return {
    ...fields,
    revision: state === "Stale" ? 0 : 1,
    state: ["Stale", "Ended"].includes(state) ? "Whole" : state,
  };
}
