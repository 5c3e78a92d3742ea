import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { LABELS } from "#/operator/types/names.ts";
import { PLAIN } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, damageDisk, isClusterHealthy } from "./scenarios.ts";
import type { SimulatedFaults } from "./simulated-faults.ts";
import { Simulation } from "./simulation.ts";

const AUTO_REPLACE = { autoReplace: { damagedData: true } };

let simulation: Simulation;
let faults: SimulatedFaults;

beforeEach(async () => {
  simulation = await Simulation.start();
  ({ faults } = simulation.members);
});
afterEach(() => simulation.stop());

const createCluster = (spec: object = AUTO_REPLACE) =>
  createHealthyCluster(simulation, { replicas: 3, ...PLAIN, ...spec });
const condition = (type: string) => findCondition(simulation.cluster().status?.conditions, type);
const member = (pod: string) => simulation.cluster().status?.members?.find(({ name }) => name === pod);
const countEvents = (reason: string) =>
  simulation.objects.list("events").filter((event) => event["reason"] === reason).length;
const verifyCalls = () => simulation.members.calls.filter((call) => call === "verify").length;
/** Returns the UIDs of the pods or the claims that are not being deleted. */
const uids = (kind: "pods" | "claims") =>
  simulation.objects.list(kind).flatMap(({ metadata }) => (metadata.deletionTimestamp ? [] : [metadata.uid]));
const untilRepaired = () =>
  simulation.runUntil("the damage is gone", () => isClusterHealthy(simulation) && !condition("DataDamaged"));

test("a cluster that only replaces members on gone nodes reports damage, and keeps the member", async () => {
  await createCluster({ autoReplace: { nodeGoneFor: "10m" } });
  const claims = uids("claims");
  damageDisk(simulation, "x-1");
  await simulation.settle();
  expect(member("x-1")).toMatchObject({ healthy: true, damage: { findings: [{ key: "k", revision: 2 }] } });
  expect(condition("DataDamaged")?.message).toMatch(
    /x-1 .*1\.val.*damagedData is not true.*data-damaged\.md#datadamaged$/,
  );
  expect(condition("Degraded")).toMatchObject({ status: "True", reason: "DataDamaged" });
  expect(condition("Ready")?.message).toMatch(/^x-1 has damaged data; /);
  simulation.objects.delete("pods", "x-1");
  await simulation.settle();
  expect([countEvents("DataDamaged"), verifyCalls(), uids("claims")]).toEqual([1, 0, claims]);
});

test.each([false, true])(
  "a damaged member is replaced only after both proofs, across an operator restart (refuses to start: %s)",
  async (refusesToStart) => {
    await createCluster();
    const [claims, { id }] = [uids("claims"), member("x-1")];
    faults.isSlow = true;
    damageDisk(simulation, "x-1", { refusesToStart });
    await simulation.settle();
    await simulation.upgrade(simulation.platform.image);
    await simulation.settle();
    expect([condition("Progressing")?.reason, verifyCalls(), uids("claims")]).toEqual(["VerifyingData", 2, claims]);
    faults.isSlow = false;
    await untilRepaired();
    expect(member("x-1").id).not.toBe(id);
    expect(uids("claims").filter((uid) => claims.includes(uid))).toHaveLength(2);
    expect([verifyCalls(), countEvents("MemberReplaced")]).toEqual([refusesToStart ? 2 : 3, 1]);
  },
);

test("a member that restarts during its pass is asked again", async () => {
  await createCluster();
  faults.isSlow = true;
  damageDisk(simulation, "x-1");
  await simulation.settle();
  simulation.objects.delete("pods", "x-2");
  await simulation.settle();
  faults.isSlow = false;
  await untilRepaired();
  expect(verifyCalls()).toBe(4);
});

test.each([3, 5])("of %i members, both are replaced if the proof finds damage on a second one", async (replicas) => {
  await createCluster({ replicas, ...AUTO_REPLACE });
  const claims = uids("claims");
  faults.latentDamage.add("x-1");
  damageDisk(simulation, "x-0");
  await simulation.settle();
  await untilRepaired();
  expect(uids("claims").filter((uid) => claims.includes(uid))).toEqual(claims.slice(2));
  expect([countEvents("MemberReplaced"), simulation.cluster().status?.leader]).toEqual([2, "x-2"]);
});

test("no member is replaced if the proofs find damage on all the others", async () => {
  await createCluster();
  const claims = uids("claims");
  faults.latentDamage.add("x-1").add("x-2");
  damageDisk(simulation, "x-0");
  await simulation.settle();
  expect(uids("claims")).toEqual(claims);
  expect(condition("DataDamaged")?.message).toContain("because no other voter has intact data");
});

test.each([
  [["x-1"], true, 2],
  [["x-1", "x-2"], true, 3],
  [["x-1", "x-2"], false, 2],
])("with damage on %j and protectSurvivors %s, the budget keeps %i pods", async (pods, protectSurvivors, kept) => {
  await createCluster({ disruption: { protectSurvivors } });
  for (const pod of pods) damageDisk(simulation, pod);
  await simulation.settle();
  expect(simulation.objects.list("disruptionBudgets")[0]["spec"].minAvailable).toBe(kept);
});

test("a volume that was repaired by hand is kept, although its member still reports the finding", async () => {
  await createCluster();
  const claims = uids("claims");
  faults.repairedByHand.add("x-1");
  damageDisk(simulation, "x-1");
  await simulation.settle();
  await untilRepaired();
  expect([uids("claims"), countEvents("DataDamaged")]).toEqual([claims, 1]);
});

test("a failed verification blocks the replacement, but not a rollout", async () => {
  await createCluster();
  const [claims, pods] = [uids("claims"), uids("pods")];
  faults.failingPasses.add("x-2");
  damageDisk(simulation, "x-1");
  await simulation.settle({ env: [{ name: "TZ", value: "UTC" }] });
  expect(condition("DataDamaged")?.message).toContain("x-2 failed to verify its data");
  // The damaged member is not restarted.
  expect([uids("claims"), uids("pods").filter((uid) => pods.includes(uid))]).toEqual([claims, [pods[1]]]);
  faults.failingPasses.clear();
  await simulation.advanceDays(0.01);
  await untilRepaired();
});

test("the only member keeps its volume, and its damage shows beside the lost quorum", async () => {
  await createCluster({ replicas: 1, ...AUTO_REPLACE });
  const claims = uids("claims");
  damageDisk(simulation, "x-0", { refusesToStart: true });
  await simulation.settle();
  expect(uids("claims")).toEqual(claims);
  expect(condition("Degraded")?.reason).toBe("QuorumLost");
  expect(condition("DataDamaged")?.message).toMatch(/refuses to start.*it sees no quorum/);
});

test("an impaired member leaves the Service at once, and holds up a rollout without being restarted", async () => {
  await createCluster();
  const pods = uids("pods");
  const servingLabel = () => simulation.objects.get("pods", "x-1").metadata.labels[LABELS.serving];
  faults.impaired.set("x-1", { hasProbeFailed: false });
  await simulation.settle();
  expect(servingLabel()).toBe("false");
  expect(member("x-1")).toMatchObject({ healthy: false, impairment: "WalStalled" });
  expect(condition("Degraded")).toMatchObject({ status: "True", reason: "MemberImpaired" });

  faults.impaired.set("x-1", { hasProbeFailed: true });
  await simulation.settle({ env: [{ name: "TZ", value: "UTC" }] });
  simulation.passTime(3_600_000);
  await simulation.settle();
  expect([servingLabel(), uids("pods"), countEvents("MemberImpaired")]).toEqual(["true", pods, 1]);
  faults.impaired.clear();
  await simulation.runUntil("the rollout ends", () => isClusterHealthy(simulation));
  expect(member("x-1").impairment).toBeUndefined();
});
