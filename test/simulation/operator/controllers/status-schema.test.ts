import { afterEach, beforeEach, expect, test } from "vitest";
import { CLUSTER_CONDITIONS } from "#/operator/types/cluster/cluster-condition-types.ts";
import { ANNOTATIONS } from "#/operator/types/names.ts";
import { etcdBackup, etcdCluster, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { damageDisk } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";
import { addStandby, createFirstSite } from "./two-sites.ts";

let simulation;
beforeEach(async () => void (simulation = await Simulation.start()));
afterEach(() => simulation.stop());

test("a standby with a policy, a missing user, a colocated majority, a kept copy and a damaged member reports every condition", async () => {
  const { objects, environment } = simulation;
  environment.nodes.allowsSharing = true;
  for (const node of ["a", "b"]) environment.nodes.add(node, node);
  const spec = { replicas: 3, limits: [{ prefix: "/a/", bytes: "1Mi" }] };
  await createFirstSite(simulation, spec);
  await addStandby(simulation, spec);
  objects.create("users", etcdUser({ clusterRef: { name: "x" }, name: "app" }, "x-app"));
  await simulation.settle();
  const { labels } = objects.get("claims", "data-y-2").metadata;
  const metadata = { name: "data-y-3", labels, annotations: { [ANNOTATIONS.keptCopy]: "true" } };
  objects.create("claims", { ...objects.get("claims", "data-y-2"), metadata });
  damageDisk(simulation, "y-1");
  await simulation.settle();
  const types = simulation.cluster("y").status.conditions.map(({ type }) => type);
  expect(types.toSorted()).toEqual(Object.keys(CLUSTER_CONDITIONS).toSorted());
});

test.each([
  ["a list that is too long", { members: Array.from({ length: 33 }, (_, index) => member(`x-${index}`)) }, "32"],
  ["a text that is too long", { leader: "x".repeat(4097) }, "4096"],
  ["an unknown value", { members: [{ ...member("x-0"), phase: "Lost" }] }, "allowed values"],
  [
    "a missing field",
    { seeding: { cause: "Create", source: "Empty", phase: "Permit", permit: { podUid: "u", started: true } } },
    "grantedAt",
  ],
  ["an unknown field", { leaders: "x-0" }, "leaders"],
  ["a fraction", { highestRevision: 1.5 }, "integer"],
  ["a number beyond its format", { replicas: 2 ** 31 }, "int32"],
  ["a time in another format", { quorumLostAt: "yesterday" }, "date-time"],
  ["two items with one key", { members: [member("x-0"), member("x-0")] }, "same name"],
])("the API server rejects a status with %s, and the simulation fails", async (_, status, violation) => {
  simulation.objects.create("clusters", etcdCluster());
  expect(() => simulation.objects.setStatus("clusters", "x", status)).toThrow(violation);
  await expect(simulation.runRound()).rejects.toThrow(violation);
});

test("the API server checks a new object too", () => {
  expect(() => simulation.objects.create("backups", etcdBackup({ deletionPolicy: "Keep" }))).toThrow("deletionPolicy");
});

function member(name) {
  return { name, phase: "Running", healthy: true };
}
