import { expect, onTestFinished, test } from "vitest";
import { waitForRoles } from "../two-sites.ts";
import { DisasterCourse } from "./disaster-course.ts";
import { otherSite, SITES } from "./disaster-moves.ts";

/** One site loses its EtcdCluster and its volumes, and the other one only its volumes. */
async function loseAllData(lost) {
  const course = await DisasterCourse.start();
  onTestFinished(() => course.simulation.stop());
  await course.play("loseSite", [lost]);
  await course.play("loseDisks", [otherSite(lost)]);
  await course.play("applyManifest", [lost]);
  return course;
}

test.each([
  ["x", "delete both EtcdClusters"],
  ["y", "restore a backup in place in x"],
])("%s waits for a person if it is created again after its partner has lost every volume", async (lost, advice) => {
  const { moves, simulation } = await loseAllData(lost);
  expect([simulation.members.allRafts.length, moves.cluster(lost).status.clusterID]).toEqual([1, undefined]);
  const { reason, message } = moves.condition(lost, "Degraded");
  expect(reason).toBe("StandbyBlocked");
  for (const text of [`${otherSite(lost)} has lost its data`, advice, "To start empty"])
    expect(message).toContain(text);
});

test.each(SITES)("an empty pair forms once a person has also created the partner of %s again", async (lost) => {
  const course = await loseAllData(lost);
  await course.play("loseSite", [otherSite(lost)]);
  await course.play("applyManifest", [otherSite(lost)]);
  await waitForRoles(course.simulation, "Primary,Standby");
  expect(course.moves.primaryOf("x").history).toEqual([]);
});

test("the new site joins once a backup is restored in the primary", async () => {
  const course = await loseAllData("y");
  await course.play("restoreInPlace", ["x"]);
  await waitForRoles(course.simulation, "Primary,Standby");
  expect(course.moves.cluster("y").status.clusterID).toBe(course.moves.cluster("x").status.clusterID);
});

test("a standby that is created again on its retained volumes sees its primary before any adoption", async () => {
  const course = await DisasterCourse.start();
  onTestFinished(() => course.simulation.stop());
  await course.play("deleteSite", ["y"]);
  await course.play("applyManifest", ["y"]);
  expect(course.moves.claims("y")).not.toEqual([]);
  expect(course.moves.condition("y", "Ready").message).not.toContain("cannot see");
});
