import { afterEach, beforeEach, expect, test } from "vitest";
import { LABELS } from "#/operator/types/names.ts";
import { isClusterHealthy } from "../scenarios.ts";
import { DisasterCourse } from "./disaster-course.ts";

let course;
let moves;
beforeEach(async () => {
  course = await DisasterCourse.start(3);
  ({ moves } = course);
  await play("deleteSite", ["x"]);
});
afterEach(() => course.simulation.stop());

async function play(move, ...rest) {
  expect(await course.play(move, ...rest), `${move} is possible`).toBe(true);
}

const owners = () => moves.claims("x").map(({ metadata }) => metadata.labels[LABELS.clusterUid]);

async function adoptUntil(isDone) {
  await play("applyManifest", ["x"]);
  await play("adopt", ["x"], undefined, isDone);
}

async function withdraw() {
  course.simulation.objects.patch("clusters", "x", { spec: { bootstrap: null } });
  await course.simulation.settle();
}

function expectAdopted() {
  const { uid } = moves.cluster("x").metadata;
  expect([isClusterHealthy(course.simulation, "x"), ...owners()]).toEqual([true, uid, uid, uid]);
}

test("an adoption that is withdrawn after the cluster ID is recorded still labels every claim", async () => {
  await adoptUntil(() => moves.cluster("x").status.clusterID);
  expect(new Set(owners()).size).toBe(2);
  await withdraw();
  expectAdopted();
});

test("an adoption that is withdrawn before the cluster ID is recorded waits, and its advice finishes it", async () => {
  const [formerUid] = owners();
  await adoptUntil(() => moves.primaryOf("x"));
  await withdraw();
  expect(moves.condition("x", "Ready").message).toContain(`set spec.bootstrap.adopt to ${formerUid}`);
  await course.simulation.settle({ bootstrap: { adopt: formerUid } });
  expectAdopted();
});

test("a site that serves in the middle of an adoption stops when the link returns", async () => {
  await play("toggleLink");
  await play("followAdvice", ["y"]);
  await adoptUntil(() => moves.primaryOf("x"));
  await play("toggleLink");
  expect([moves.primaryOf("x"), moves.condition("x", "Ready").reason]).toEqual([undefined, "PartnerIsPrimary"]);
});
