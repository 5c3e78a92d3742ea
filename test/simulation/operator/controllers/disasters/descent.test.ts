import { afterEach, beforeEach, expect, test } from "vitest";
import { DisasterCourse } from "./disaster-course.ts";

let course;
let moves;
let formerClusterID;
beforeEach(async () => {
  course = await DisasterCourse.start(3);
  ({ moves } = course);
  formerClusterID = moves.primaryOf("x").clusterId;
});
afterEach(() => course.simulation.stop());

async function play(...script) {
  for (const [move, ...args] of script) expect(await course.play(move, args), `${move} is possible`).toBe(true);
}

const status = () => moves.cluster("y").status;

test("the promotion of an older kept copy lowers the revision of the last failover", async () => {
  await play(["stopPod", "y", 1], ["write", "x"], ["stopPod", "y", 2], ["write", "x"], ["loseSite", "x"]);
  await course.play("recover", ["y", false], undefined, () => status().lastFailover && !status().seeding);
  expect(status().lastFailover).toEqual({ formerClusterID, revision: 4 });
  await play(["loseOnlyVoter", "y"], ["runOnly", "y", 0, 1], ["followAdvice", "y"]);
  expect([moves.primaryOf("y").history, status().lastFailover]).toEqual([[1, 2], { formerClusterID, revision: 2 }]);
  expect(status().lineage.parent).toMatchObject({ clusterID: formerClusterID, revision: 2 });
});

test.each([false, true])(
  "a failover that is canceled after its permit leaves no record (with a store: %s)",
  async (hasStore) => {
    await play(["toggleLink"]);
    course.simulation.members.onPermit = () => {
      throw new Error("connection reset");
    };
    await course.play("recover", ["y", hasStore], undefined, () => status().seeding?.permit);
    expect(status().seeding).toMatchObject({ cause: "Failover" });
    await play(["toggleLink"]);
    expect(status()).toMatchObject({ clusterID: formerClusterID, partner: { role: "Standby" } });
    expect([status().lastFailover, status().lineage, status().seeding]).toEqual([undefined, undefined, undefined]);
  },
);

test("a recovery keeps the last failover, and a restore in place removes it", async () => {
  await play(["loseSite", "x"], ["recover", "y", true], ["runOnly", "y", 0], ["recoverFrom", "y", "Any", "s"]);
  expect([status().lineage.cause, status().lastFailover]).toEqual(["Recovery", { formerClusterID, revision: 2 }]);
  await play(["restoreInPlace", "y"]);
  expect([status().lineage.cause, status().lastFailover]).toEqual(["Restore", undefined]);
});
