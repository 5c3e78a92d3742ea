import { afterEach, beforeEach, expect, test } from "vitest";
import { REPORT_RENEWAL_MS } from "#/operator/plan/cluster/partner/operator-report.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdUser } from "#/test/support/operator/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { addStandby, createFirstSite, requestSwitchover, waitForRoles } from "./two-sites.ts";

const SITES = ["x", "y"];
let simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const condition = (name, type) => findCondition(simulation.cluster(name).status?.conditions, type);
const patch = (name, spec) => simulation.objects.patch("clusters", name, { spec });
const inBothSites = (type, status, text = "") =>
  simulation.runUntil(`${type} is ${status} in both sites, and says "${text}"`, () =>
    SITES.every((name) => condition(name, type)?.status === status && condition(name, type).message.includes(text)),
  );

async function createSites(replicas = 1) {
  await createFirstSite(simulation, { replicas });
  await addStandby(simulation, { replicas });
  for (const type of ["SwitchoverPossible", "FailoverPossible"]) await inBothSites(type, "True");
}

test.each([
  [
    "the same spec.server.autoCompaction",
    () => patch("x", { server: { autoCompaction: { mode: "Revision", retention: "1000" } } }),
  ],
  ["spec.auth.enabled does not match", () => patch("y", { auth: { enabled: true } })],
  ["EtcdUser shop is not ready", () => simulation.objects.create("users", etcdUser({ clusterRef: { name: "y" } }))],
  ["spec.paused is true", () => patch("y", { paused: true })],
  ["x cannot use y-0", () => simulation.members.hiddenFromPartner.add("y-0")],
  [
    "x-0 and y-0 have other data",
    () => {
      for (const process of simulation.members.processes.values())
        process.site = { ...process.site, compactionHash: { range: "3-9", hash: process.cluster.charCodeAt(0) } };
    },
  ],
])("both sites report an obstacle to a switchover: %s", async (text, cause) => {
  await createSites();
  simulation.hasDisasters = true;
  cause();
  await inBothSites("SwitchoverPossible", "False", text);
  for (const name of SITES) expect(condition(name, "SwitchoverPossible").reason).toBe("SwitchoverBlocked");
});

test("both sites report at once that the primary has deleted a user that the standby still has", async () => {
  await createSites();
  simulation.objects.create("users", etcdUser());
  await simulation.settle();
  // Both sites share a namespace here, so the user moves, and leaves its account behind.
  simulation.objects.patch("users", "shop", { spec: { clusterRef: { name: "y" } } });
  await simulation.settle();
  await inBothSites("SwitchoverPossible", "True");
  const startMs = simulation.clock.nowMs;
  simulation.members.allRafts[0].users.deleteUser("shop");
  await inBothSites("SwitchoverPossible", "False", "EtcdUser shop is not ready");
  expect(simulation.clock.nowMs - startMs).toBeLessThan(60_000);
});

test("an unchanged report is sent only to keep it from expiring", async () => {
  await createSites();
  await simulation.settle();
  const startMs = simulation.clock.nowMs;
  simulation.members.calls.length = 0;
  while (simulation.clock.nowMs - startMs < 300_000) {
    await simulation.runRound();
    for (const name of SITES) expect(condition(name, "SwitchoverPossible").status).toBe("True");
  }
  const sent = simulation.members.calls.filter((call) => call === "report").length;
  expect(sent).toBeLessThanOrEqual(SITES.length * Math.ceil(300_000 / REPORT_RENEWAL_MS));
});

test("both sites report that a paused standby cannot fail over", async () => {
  await createSites();
  patch("y", { paused: true });
  await inBothSites("FailoverPossible", "False", "y is paused");
  patch("y", { paused: false });
  await inBothSites("FailoverPossible", "True");
});

test.each(SITES)("a rolling update of %s postpones a switchover once, and blocks nothing", async (rolling) => {
  await createSites(3);
  const seen = { x: ["True"], y: ["True"] };
  const reasonsWhileRolling = new Set();
  simulation.beforeReconcile = () => {
    for (const name of SITES) {
      const { status } = condition(name, "SwitchoverPossible");
      if (seen[name].at(-1) !== status) seen[name].push(status);
      expect(condition(name, "FailoverPossible").status).toBe("True");
      if (simulation.cluster(rolling).status.readyReplicas < 3)
        reasonsWhileRolling.add(condition(name, "SwitchoverPossible").reason);
    }
  };
  patch(rolling, { server: { snapshotCount: 5000 } });
  await inBothSites("SwitchoverPossible", "True");
  expect(seen).toEqual({ x: ["True", "False", "True"], y: ["True", "False", "True"] });
  expect(reasonsWhileRolling).toContain("RolloutInProgress");
  expect(reasonsWhileRolling).not.toContain("SwitchoverBlocked");
});

test("the new primary reports both conditions after a switchover", async () => {
  await createSites();
  requestSwitchover(simulation, "y", 1);
  await waitForRoles(simulation, "Standby,Primary");
  await inBothSites("SwitchoverPossible", "True", "spec.partner.switchover of x to 2");
  await inBothSites("FailoverPossible", "True");
});

test("a user that only lacks authentication blocks no switchover", async () => {
  await createSites();
  simulation.objects.create("users", etcdUser());
  await simulation.settle();
  simulation.objects.patch("users", "shop", { spec: { clusterRef: { name: "y" } } });
  await inBothSites("SwitchoverPossible", "True");
  requestSwitchover(simulation, "y", 1);
  for (let round = 0; round < 10; round++) await simulation.runRound();
  expect(simulation.members.allRafts[0].switchovers).toBe(1);
});

test("a standby sees at once that its primary has turned authentication on, and never advises to set it again", async () => {
  await createSites();
  simulation.objects.create("users", etcdUser());
  await simulation.settle();
  simulation.objects.patch("users", "shop", { spec: { clusterRef: { name: "y" } } });
  patch("y", { auth: { enabled: true } });
  await simulation.settle();
  const ready = findCondition(simulation.objects.get("users", "shop").status.conditions, "Ready");
  expect.soft(ready).toMatchObject({ reason: "AuthPending", message: expect.stringContaining("its primary") });
  for (const enabled of [true, false, true]) {
    for (const name of SITES) patch(name, { auth: { enabled } });
    const isSeenBy = (name) => () => simulation.cluster(name).status.auth?.enabled === enabled;
    await simulation.runUntil("the primary has changed it", isSeenBy("x"));
    const startMs = simulation.clock.nowMs;
    await simulation.runUntil("the standby has seen it", isSeenBy("y"));
    expect(simulation.clock.nowMs - startMs).toBeLessThanOrEqual(10_000);
  }
});
