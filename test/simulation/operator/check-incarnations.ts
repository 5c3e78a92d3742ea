import { incarnationView, isAlive, isServing } from "./raft-model.ts";
import { mustHold } from "./violation.ts";
import type { World } from "./world.ts";

/**
 * Checks that at most one incarnation serves requests. An incarnation is a cluster's data from its creation or an
 * in-place restore until the next such restore. This rule ensures that clients of the Service never reach two clusters,
 * however late a pod stops. Also checks that no disk is used by running members of two incarnations.
 */
export function checkIncarnations(world: World): void {
  const incarnations = [world.recorded.incarnation, ...world.otherIncarnations.map(({ incarnation }) => incarnation)];
  const aliveMembers = incarnations.flatMap((incarnation) =>
    incarnationView(world, incarnation).members.filter((member) => isAlive(world, member)),
  );
  const disks = aliveMembers.map(({ ordinal }) => ordinal);
  mustHold(new Set(disks).size === disks.length, `one disk backs members of two incarnations: ${disks.join()}`);
  const serving = incarnations.filter((incarnation) => isServing(incarnationView(world, incarnation)));
  mustHold(serving.length <= 1, `incarnations ${serving.join(" and ")} serve at once`);
}

/**
 * Checks that a claim with data from before an in-place restore is deleted only once the restored cluster serves
 * requests.
 */
export function checkFormerDataKept(world: World, claimUid: string): void {
  const ordinal = world.slots.findIndex(({ claim }) => claim?.uid === claimUid);
  const disk = world.slots[ordinal]?.claim?.disk;
  if (disk?.kind !== "Owned" || disk.incarnation === world.recorded.incarnation) return;
  const isReplaced = world.recorded.hasClusterId && isServing(world);
  mustHold(isReplaced, `DeleteClaim ${ordinal}, which holds former data, before the restored ones serve`);
}
