import type { InPlaceRestoreStep } from "../../../operator/controllers/cluster/steps/restore-in-place.ts";
import { lifeOf } from "./raft-model.ts";
import { RECOVERED_LIFE, wantVolumes } from "./recovery-model.ts";
import { mustHold } from "./violation.ts";
import { type OtherLife, type World, slotAt } from "./world.ts";

/** What a step between two lives writes into the status, having read it in `cached`. */
export function executeRestoreInPlace(world: World, step: InPlaceRestoreStep, cached: World): void {
  switch (step.kind) {
    case "BeginReplacement":
      wantVolumes(world, step.volumes);
      return begin(world, cached.restore?.life ?? RECOVERED_LIFE);
    case "AbandonReplacement":
      return giveBack(world);
    case "EndReplacement":
      world.latched.restoring = undefined;
  }
}

function begin(world: World, life: number): void {
  const { latched } = world;
  world.others = othersOf(world);
  world.latched = {
    life,
    restoring: { formerLife: latched.restoring ? undefined : latched.life },
    clusterId: false,
    seed: undefined,
    operation: latched.operation,
  };
  world.members = [];
  world.leader = undefined;
}

function giveBack(world: World): void {
  const formerLife = world.latched.restoring?.formerLife;
  mustHold(formerLife !== undefined, "data are given back, and there are none");
  const taken = world.slots.findIndex(({ claim }) => ![undefined, formerLife].includes(lifeOf(claim)));
  mustHold(taken < 0, `the former data are given back, but those of another life have their place at ${taken}`);
  const former = world.others.find(({ life }) => life === formerLife);
  world.others = othersOf(world).filter(({ life }) => life !== formerLife);
  world.members = (former?.members ?? []).map((member) => ({ ...member }));
  world.leader = undefined;
  world.latched = { ...world.latched, life: formerLife, restoring: undefined, clusterId: true, seed: undefined };
}

/** All lives but the one that is to come. */
function othersOf({ others, members, latched: { life } }: World): readonly OtherLife[] {
  return [...others, ...(members.length > 0 ? [{ life, members }] : [])];
}

/**
 * The permit puts what was prepared in the place of the former data. These lie aside if their member was ever started, and
 * nothing does yet: whoever serves removes that.
 */
export function replaceDisk(world: World, ordinal: number, podUid: string): void {
  const { claim } = slotAt(world, ordinal);
  const life = claim?.prepared;
  if (!claim || life === undefined) return;
  if (claim.disk.kind === "Owned" || claim.disk.kind === "Lost") claim.aside ??= claim.disk.life;
  claim.disk = { kind: "Granted", life, memberId: undefined, podUid };
  claim.prepared = undefined;
}
