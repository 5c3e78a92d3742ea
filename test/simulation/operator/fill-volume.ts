import type { Step } from "#/operator/plan/cluster/step.ts";
import { diskIncarnation } from "./raft-model.ts";
import { mustHold } from "./violation.ts";
import { type World, newClaim, slotAt } from "./world.ts";

/**
 * Executes one step of restoring a backup into the first member's volume, and returns whether the step succeeded.
 * `incarnation` identifies the restored data. Each in-place restore starts a new incarnation.
 */
export function fillVolume(
  world: World,
  step: Extract<Step, { kind: "CreateSeedClaim" | "CreateRestoreJob" | "MarkFilled" | "DeleteRestoreJob" }>,
  incarnation: number,
): boolean {
  const slot = slotAt(world, 0);
  switch (step.kind) {
    case "CreateSeedClaim":
      slot.claim ??= newClaim(world);
      return true;
    case "CreateRestoreJob":
      world.job ??= { incarnation, state: "Running" };
      return true;
    case "MarkFilled": {
      const { claim } = slot;
      if (claim?.uid !== step.claimUid) return false;
      mustHold(
        claim.prepared === incarnation || diskIncarnation(claim) === incarnation,
        "a volume without the backup is said to be filled",
      );
      claim.filledFor = incarnation;
      return true;
    }
    case "DeleteRestoreJob":
      world.job = undefined;
      return true;
  }
}
