import type { SeedRestoreStep } from "../../../operator/controllers/cluster/steps/restore-seed-volume.ts";
import { lifeOf } from "./raft-model.ts";
import { mustHold } from "./violation.ts";
import { type World, newClaim, slotAt } from "./world.ts";

/** A step on the way from a backup to the first volume, for that life; whether it was done. */
export function fillVolume(world: World, step: SeedRestoreStep, life: number): boolean {
  const slot = slotAt(world, 0);
  switch (step.kind) {
    case "CreateSeedClaim":
      slot.claim ??= newClaim(world);
      return true;
    case "CreateRestoreJob":
      world.job ??= { life, state: "Running" };
      return true;
    case "MarkFilled": {
      const { claim } = slot;
      if (claim?.uid !== step.claimUid) return false;
      mustHold(claim.prepared === life || lifeOf(claim) === life, "a volume without the backup is said to be filled");
      claim.filledFor = life;
      return true;
    }
    case "DeleteRestoreJob":
      world.job = undefined;
      return true;
  }
}
