import { diskIncarnation } from "./raft-model.ts";
import { RECOVERED_INCARNATION, requestVolumeBackups } from "./recovery-model.ts";
import { mustHold } from "./violation.ts";
import { type OtherIncarnation, type World, slotAt } from "./world.ts";

/**
 * Applies the status write of an in-place restore step. Each such restore starts a new incarnation of the cluster's
 * data. `cached` is the state that the operator read.
 */
export function executeRestoreInPlace(world: World, step: SeedingRecord, cached: World): void {
  switch (step.kind) {
    case "BeginReplacement":
      requestVolumeBackups(
        world,
        step.volumes.filter(({ verdict }) => verdict === "Unknown").map(({ ordinal }) => ordinal),
      );
      return beginReplacement(world, cached.restore?.incarnation ?? RECOVERED_INCARNATION);
    case "ChooseSource":
      mustHold(step.ordinal === 0, "the seed moves to another volume, although the first one has a snapshot");
      world.recorded.restoring &&= { ...world.recorded.restoring, isChosen: true };
      return;
    case "ForgetSeed":
      return mustHold(false, "a permit is revoked, although the cluster has no partner");
    case "AbandonReplacement":
      return rollBack(world);
    case "EndReplacement":
      world.recorded.restoring = undefined;
  }
}

function beginReplacement(world: World, incarnation: number): void {
  const { recorded } = world;
  world.otherIncarnations = formerIncarnations(world);
  world.recorded = {
    incarnation,
    restoring: { formerIncarnation: recorded.restoring ? undefined : recorded.incarnation },
    hasClusterId: false,
    seed: undefined,
    operation: recorded.operation,
  };
  world.members = [];
  world.leader = undefined;
}

function rollBack(world: World): void {
  const formerIncarnation = world.recorded.restoring?.formerIncarnation;
  mustHold(formerIncarnation !== undefined, "data are given back, and there are none");
  const replacedOrdinal = world.slots.findIndex(
    ({ claim }) => ![undefined, formerIncarnation].includes(diskIncarnation(claim)),
  );
  mustHold(
    replacedOrdinal < 0,
    `the restore is rolled back, but another incarnation has replaced the data at ordinal ${replacedOrdinal}`,
  );
  const former = world.otherIncarnations.find(({ incarnation }) => incarnation === formerIncarnation);
  world.otherIncarnations = formerIncarnations(world).filter(({ incarnation }) => incarnation !== formerIncarnation);
  world.members = (former?.members ?? []).map((member) => ({ ...member }));
  world.leader = undefined;
  world.recorded = {
    ...world.recorded,
    incarnation: formerIncarnation,
    restoring: undefined,
    hasClusterId: true,
    seed: undefined,
  };
}

/** Returns all incarnations that precede the one about to begin, including the current one if it has members. */
function formerIncarnations({
  otherIncarnations,
  members,
  recorded: { incarnation },
}: World): readonly OtherIncarnation[] {
  return [...otherIncarnations, ...(members.length > 0 ? [{ incarnation, members }] : [])];
}

/**
 * Models a pod that accepts a permit, which is the operator's permission to start a member, and replaces the former
 * data with the restored data. The former data is set aside if its member was ever started and no data is set aside
 * yet. The new member removes the former data once it serves requests.
 */
export function replaceDisk(world: World, ordinal: number, podUid: string): void {
  const { claim } = slotAt(world, ordinal);
  const incarnation = claim?.prepared;
  if (!claim || incarnation === undefined) return;
  if (claim.disk.kind === "Owned" || claim.disk.kind === "Lost") claim.setAside ??= claim.disk.incarnation;
  claim.disk = { kind: "Granted", incarnation, memberId: undefined, podUid };
  claim.prepared = undefined;
}
