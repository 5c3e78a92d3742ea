import { afterEach, beforeEach, expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdBackupSchedule, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { isClusterHealthy } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";
import {
  addStandby,
  createFirstSite,
  createSharedCa,
  createSite,
  deleteSite,
  partnerOf,
  requestSwitchover,
  rolesOf,
  waitForRoles,
} from "./two-sites.ts";

const ONE = { replicas: 1 };
let simulation;
let raft;
beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const condition = (name, type) => findCondition(simulation.cluster(name).status?.conditions, type);
const patch = (name, spec) => simulation.objects.patch("clusters", name, { spec });
const podsOf = (members) =>
  members
    .map(({ peerUrl }) => new URL(peerUrl).hostname.split(".")[0])
    .toSorted()
    .join();
const waitForMessage = (name, type, text) =>
  simulation.runUntil(`${type} of ${name} says "${text}"`, () => condition(name, type)?.message.includes(text));
const waitForReason = (name, type, reason) =>
  simulation.runUntil(`${type} of ${name} is ${reason}`, () => condition(name, type)?.reason === reason);
const waitUntilHealthy = (name) => simulation.runUntil(`${name} is healthy`, () => isClusterHealthy(simulation, name));

async function createSites(spec = {}) {
  await createFirstSite(simulation, spec);
  await addStandby(simulation, spec);
  [raft] = simulation.members.rafts.values();
}

function loseDisk(pod) {
  simulation.objects.delete("claims", `data-${pod}`);
  simulation.objects.delete("pods", pod);
}

async function failOver(name) {
  await waitForReason(name, "RecoveryPossible", "SurvivorFound");
  const { quorumLostAt } = simulation.cluster(name).status;
  patch(name, { recovery: { member: `${name}-0`, quorumLostAt, storeRef: { name: "s" }, attempt: 1 } });
}

test("a new site waits until its partner admits it and its quota suffices, and never bootstraps", async () => {
  await createFirstSite(simulation, ONE);
  simulation.environment.jobs.stores.addForeign("old");
  const bootstrap = { restore: { storeRef: { name: "s" }, key: "old" } };
  createSite(simulation, "y", { ...ONE, bootstrap, server: { quotaBackendBytes: "100Mi" } });
  await waitForMessage("y", "Ready", "name y in spec.partner of x");
  patch("x", { partner: partnerOf("x") });
  await waitForMessage("y", "Ready", "is below the primary's");
  expect([condition("x", "Ready").status, condition("x", "StandbyInSync").reason]).toEqual(["True", "NoStandby"]);
  patch("y", { server: { quotaBackendBytes: null, compatibility: "v3.6" } });
  await waitForMessage("y", "Ready", "set spec.server.compatibility to v3.7");
  patch("y", { server: { compatibility: null } });
  await waitForRoles(simulation, "Primary,Standby");
  const [x, y] = ["x", "y"].map((name) => simulation.cluster(name).status);
  expect(y).toMatchObject({ clusterID: x.clusterID, etcdVersion: x.etcdVersion, restricted: true });
});

test("two new sites form a pair once each sees all of the other's volumes empty", async () => {
  await createSharedCa(simulation);
  simulation.eventsPerReconcile = 4;
  simulation.members.hiddenFromOperator.add("y-1");
  for (const name of ["y", "x"]) createSite(simulation, name, { replicas: 2 });
  await waitForMessage("x", "Ready", "does not reach y-1");
  expect(simulation.members.rafts.size).toBe(0);
  simulation.members.hiddenFromOperator.clear();
  await waitForRoles(simulation, "Primary,Standby");
  expect(simulation.members.allRafts).toHaveLength(1);
});

test("a site that is created again starts no cluster beside a standby that has data in its last pod", async () => {
  await createFirstSite(simulation, ONE);
  await addStandby(simulation, { replicas: 5 });
  simulation.hasDisasters = true;
  simulation.objects.patch("clusters", "x", { metadata: { finalizers: [] } });
  await deleteSite(simulation, "x");
  simulation.objects.delete("claims", "data-x-0");
  for (const pod of ["y-0", "y-1", "y-2", "y-3"]) loseDisk(pod);
  await simulation.runUntil("x has no volume", () => !simulation.objects.find("claims", "data-x-0"));
  createSite(simulation, "x", ONE);
  await waitForMessage("x", "Ready", "y has the data");
});

test("hibernating a primary warns about its standby", async () => {
  await createSites(ONE);
  simulation.hasDisasters = true;
  patch("x", { replicas: 0 });
  await waitForMessage("x", "Progressing", "y serves no writes");
  expect(simulation.objects.list("events").filter(({ reason }) => reason === "StandbyWithoutPrimary")).toMatchObject([
    { type: "Warning", regarding: { name: "x" } },
  ]);
});

test("an operator that is cut off from its standby's members reports Unknown", async () => {
  await createSites(ONE);
  simulation.hasDisasters = true;
  simulation.members.hiddenFromOperator.add("y-0");
  await waitForReason("y", "Available", "MembersUnreachable");
  for (const type of ["Available", "StandbyInSync", "FailoverPossible"])
    expect(condition("y", type).status).toBe("Unknown");
  expect(condition("y", "RecoveryPossible").message).not.toContain("no recovery is needed");
});

test("a standby repairs all its disks, scales and rolls out, and the primary repairs and scales without its link", async () => {
  await createSites();
  for (const pod of ["y-0", "y-1", "y-2"]) loseDisk(pod);
  await waitForRoles(simulation, "Primary,Standby");
  expect(raft.membersCreated).toBe(9);
  patch("y", { replicas: 2, server: { snapshotCount: 5000 } });
  await waitForRoles(simulation, "Primary,Standby");
  raft.isCut = true;
  loseDisk("x-1");
  patch("x", { replicas: 4 });
  await waitUntilHealthy("x");
  expect(condition("x", "StandbyInSync")).toMatchObject({ status: "Unknown", reason: "PartnerUnreachable" });
  expect(condition("y", "QuorumHealthy")).toMatchObject({ status: "False", reason: "PartnerUnreachable" });
  raft.isCut = false;
  await waitForRoles(simulation, "Primary,Standby");
  expect([podsOf(raft.voters), podsOf(raft.members)]).toEqual(["x-0,x-1,x-2,x-3", "x-0,x-1,x-2,x-3,y-0,y-1"]);
});

test("a switchover waits for equal settings and a healthy primary, and its number acts once", async () => {
  await createSites();
  const server = { autoCompaction: { mode: "Revision", retention: "1000" } };
  patch("y", { server, partner: { switchover: 1 } });
  await waitForMessage("y", "Ready", "the same spec.server.autoCompaction");
  patch("y", { partner: { switchover: 2 } });
  patch("x", { server });
  await waitForMessage("y", "Ready", "spec.partner.switchover must be 1");
  simulation.members.faults.impaired.set("x-2", { hasProbeFailed: true });
  requestSwitchover(simulation, "y", 1);
  await waitForMessage("y", "SwitchoverPossible", "x-2 is not a healthy voter");
  simulation.members.faults.impaired.clear();
  await waitForRoles(simulation, "Standby,Primary");
  requestSwitchover(simulation, "x", 2);
  await waitForRoles(simulation, "Primary,Standby");
  expect([raft.switchovers, raft.membersCreated, podsOf(raft.voters)]).toEqual([2, 6, "x-0,x-1,x-2"]);
});

test("after a failover, the old primary stops at its return, and rejoins from its manifest", async () => {
  await createSites({ replicas: 2 });
  raft.isCut = true;
  await failOver("y");
  expect(condition("y", "RecoveryPossible").message).toContain("last level with the primary at 2026-");
  await waitUntilHealthy("y");
  raft.isCut = false;
  await waitForReason("x", "Available", "Fenced");
  await deleteSite(simulation, "x");
  // The new cluster has had no switchover, as after the restore of an old backup.
  createSite(simulation, "x", { ...ONE, partner: { ...partnerOf("x"), switchover: 1 } });
  await waitForRoles(simulation, "Standby,Primary");
  expect(simulation.cluster("x").status.clusterID).not.toBe(raft.clusterId);
  requestSwitchover(simulation, "x", 2);
  await waitForRoles(simulation, "Primary,Standby");
});

test.each(["x", "y"])("%s can fail over if the link is lost for good during a switchover", async (name) => {
  await createSites(ONE);
  raft.switchOver(1);
  raft.isCut = true;
  await failOver(name);
  expect(rolesOf(simulation)).toBe("Switching,Switching");
  await waitUntilHealthy(name);
  expect(simulation.cluster(name).status.partner.role).toBe("Primary");
});

test("a primary that has lost its data points to the standby, which fails over although one of its pods is silent", async () => {
  await createSites({ replicas: 2 });
  simulation.disturb = () => undefined;
  for (const pod of ["x-0", "x-1"]) loseDisk(pod);
  await waitForMessage("x", "RecoveryPossible", "fail over there instead");
  simulation.members.hiddenFromOperator.add("y-1");
  await waitForReason("y", "RecoveryPossible", "SurvivorFound");
  expect(condition("y", "RecoveryPossible").message).toContain("member: y-0");
});

test("a standby keeps its last healthy member, and can fail over as soon as it has left hibernation", async () => {
  await createSites({ replicas: 2 });
  simulation.members.faults.impaired.set("y-0", { hasProbeFailed: true });
  patch("y", ONE);
  await waitForMessage("y", "Ready", "the standby would have no healthy member");
  simulation.members.faults.impaired.clear();
  patch("y", { replicas: 0 });
  await waitForReason("y", "Ready", "Hibernated");
  raft.isCut = true;
  const startMs = simulation.clock.nowMs;
  patch("y", ONE);
  await waitForReason("y", "RecoveryPossible", "SurvivorFound");
  expect(simulation.clock.nowMs - startMs).toBeLessThan(60_000);
});

test("a switchover does not bring back a user that the primary has just deleted", async () => {
  await createSites(ONE);
  // Without the revision of the users, the EtcdUser's status stays as it was, as it does in the first seconds.
  const siteOf = raft.siteOf.bind(raft);
  raft.siteOf = (id) => ({ ...siteOf(id), authRevision: undefined });
  simulation.objects.create("users", etcdUser());
  await simulation.settle();
  // Both sites share a namespace here, so the user moves, and leaves its account behind.
  simulation.objects.patch("users", "shop", { spec: { clusterRef: { name: "y" } } });
  await waitForReason("y", "SwitchoverPossible", "InSync");
  raft.users.deleteUser("shop");
  requestSwitchover(simulation, "y", 1);
  await waitForMessage("y", "Ready", "give EtcdUser shop the primary's spec");
  expect(raft.switchovers).toBe(0);
});

test("a primary is not deleted under its standby, until a switchover makes it the standby", async () => {
  await createSites(ONE);
  simulation.objects.delete("clusters", "x");
  await waitForMessage("x", "Ready", "the standby needs these members");
  patch("x", { replicas: 2 });
  await simulation.runUntil("it is still maintained", () => raft.voters.length === 2);
  requestSwitchover(simulation, "y", 1);
  await simulation.runUntil("x is gone", () => !simulation.objects.find("clusters", "x"));
  patch("y", { partner: null });
  await waitUntilHealthy("y");
  expect([podsOf(raft.members), simulation.cluster("y").status.partner, condition("y", "StandbyInSync")]).toEqual([
    "y-0",
    undefined,
    undefined,
  ]);
});

test("a primary drops its standby, which keeps its volume and does not rejoin", async () => {
  await createSites(ONE);
  const { uid } = simulation.objects.get("claims", "data-y-0").metadata;
  patch("x", { partner: null });
  await waitUntilHealthy("x");
  expect([podsOf(raft.members), raft.membersCreated, condition("y", "Ready").reason]).toEqual([
    "x-0",
    2,
    "StandbyBlocked",
  ]);
  expect(simulation.objects.get("claims", "data-y-0").metadata.uid).toBe(uid);
});

test("a standby neither creates nor deletes users, and a user that differs prevents a switchover", async () => {
  await createSites(ONE);
  const callsOf = (call) => simulation.members.calls.filter((name) => name === call).length;
  simulation.objects.create("users", etcdUser({ clusterRef: { name: "y" } }));
  await waitForMessage("y", "SwitchoverPossible", "EtcdUser shop is not ready");
  simulation.objects.delete("users", "shop");
  await waitForReason("y", "SwitchoverPossible", "InSync");
  expect(callsOf("userAdd")).toBe(0);
  simulation.objects.create("users", etcdUser());
  await simulation.settle();
  raft.switchOver(1);
  simulation.objects.delete("users", "shop");
  await simulation.runUntil("the EtcdUser is gone", () => !simulation.objects.find("users", "shop"));
  expect([callsOf("userAdd"), callsOf("userDelete")]).toEqual([1, 0]);
});

test.each([1, 2, 3])(
  "crashes, cuts and old manifests leave one cluster with one primary, with seed %i",
  async (seed) => {
    await createSites({ replicas: 2 });
    const random = seededRandom(seed);
    const anySite = () => ["x", "y"][random.below(2)];
    const faults = [
      () => (raft.isCut = !raft.isCut),
      () => simulation.objects.find("pods", "y-0") && simulation.objects.delete("pods", "y-0"),
      () => patch(anySite(), { replicas: 1 + random.below(2) }),
      () => requestSwitchover(simulation, anySite(), random.below(raft.switchovers + 1)),
      () => requestSwitchover(simulation, raft.switchovers % 2 === 0 ? "y" : "x", raft.switchovers + 1),
    ];
    let rounds = 0;
    simulation.disturb = () => {
      const primary = raft.switchovers % 2 === 0 ? /^[x,\d-]+$/ : /^[y,\d-]+$/;
      if (!raft.isSwitching && !primary.test(podsOf(raft.voters)))
        throw new Error(`the voters are ${podsOf(raft.voters)}`);
      if (rounds-- <= 0) raft.isCut = false;
      else if (raft.isSwitching || random.below(3) === 0) faults[random.below(faults.length)]();
    };
    for (let turn = 0; turn < 4; turn++) {
      faults.at(-1)();
      rounds = 25;
      await simulation.upgrade(simulation.platform.image);
      await simulation.runUntil(
        "both are healthy",
        () => rounds < 0 && ["x", "y"].every((name) => isClusterHealthy(simulation, name)),
      );
    }
    expect(raft.switchovers).toBeGreaterThan(0);
    expect(new Set(simulation.members.rafts.values()).size).toBe(1);
    expect(rolesOf(simulation)).toBe(raft.switchovers % 2 === 0 ? "Primary,Standby" : "Standby,Primary");
  },
);

test("the primary's compaction waits for the standby's archive, also while the standby is out of reach", async () => {
  await createSites(ONE);
  const { members, objects } = simulation;
  const heldAtPrimary = async () => {
    for (let rounds = 0; rounds < 3; rounds++) await simulation.advanceDays(0.001);
    return members.compactionHoldOf(members.processes.values().find(({ podName }) => podName === "x-0")).revision;
  };
  const archiveUpTo = (revision) => {
    const { status } = objects.get("schedules", "h");
    objects.setStatus("schedules", "h", { ...status, archive: { clusterID: raft.clusterId, revision } });
  };
  objects.create("schedules", etcdBackupSchedule({ clusterRef: { name: "y" }, schedule: "@yearly", archive: {} }));
  expect(await heldAtPrimary()).toBe(0);
  archiveUpTo(9);
  expect(await heldAtPrimary()).toBe(9);
  members.hiddenFromPartner.add("y-0");
  archiveUpTo(20);
  expect(await heldAtPrimary()).toBe(9);
  members.hiddenFromPartner.clear();
  expect(await heldAtPrimary()).toBe(20);
  objects.delete("schedules", "h");
  expect(await heldAtPrimary()).toBeUndefined();
});
