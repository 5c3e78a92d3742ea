import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { namespaceUrl } from "#/operator/etcd/namespace-url.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { EVERY_KILL_POINT, runScenario, findDivergingKillPoints } from "./run-scenario.ts";
import { Simulation } from "./simulation.ts";
import { isClusterHealthy } from "./scenarios.ts";

const ENDPOINTS = ["http://etcd:2379"];
let simulation;
let raft;
const phase = () => simulation.cluster().status?.takeOver?.phase;
const readyCondition = () => findCondition(simulation.cluster().status?.conditions, "Ready");
const hostOf = ({ peerUrl }) => new URL(peerUrl).hostname.split(".")[0];
const hosts = () => raft.members.map(hostOf).toSorted();
const leader = () => hostOf(raft.find(raft.leader));
const waitForPhase = (expected) => simulation.runUntil(`it is ${expected}`, () => phase() === expected);
const setGoal = (goal) => simulation.objects.patch("clusters", "x", { spec: { bootstrap: { takeOver: { goal } } } });
const waitUntilBlocked = () =>
  simulation.runUntil("it is blocked", () => readyCondition()?.reason === "TakeOverBlocked");

function setSourceUp(isUp) {
  for (const member of simulation.members.source.values()) member.isUp = isUp;
}

/**
 * Starts an etcd, and creates an EtcdCluster that takes it over. In a takeover, the EtcdCluster's members join that
 * etcd, which is called the source, and finally replace its members.
 */
function requestTakeover({ size = 1, scheme = "http", ...spec } = {}) {
  const bootstrap = { takeOver: { endpoints: ENDPOINTS } };
  simulation.objects.create("clusters", etcdCluster({ replicas: size + 1, bootstrap, ...PLAIN, ...spec }));
  raft = simulation.members.startSource(simulation.cluster().metadata.uid, size, scheme);
}

/**
 * Starts a takeover, and waits for the Holding phase. In that phase the new members have a majority and the leader, and
 * the source's members are still voters.
 */
async function startAndHold(options) {
  requestTakeover(options);
  await waitForPhase("Holding");
}

async function finishTakeover() {
  setGoal("Finish");
  await waitForPhase("Finishing");
  setSourceUp(false);
  await simulation.runUntil("it has finished", () => phase() === "Finished" && isClusterHealthy(simulation));
}

describe("a takeover", () => {
  beforeEach(async () => {
    simulation = await Simulation.start();
  });
  afterEach(() => simulation.stop());

  test("a takeover holds once the new members have a majority and the leader, and removes the source's members only after they have stopped", async () => {
    await startAndHold({ size: 3 });
    expect([hosts().length, leader(), readyCondition().status]).toEqual([7, "x-0", "True"]);
    const owners = () => simulation.objects.get("statefulSets", "x").metadata.ownerReferences.map(({ kind }) => kind);
    expect(owners()).toEqual(["EtcdCluster", "ConfigMap"]);
    setGoal("Finish");
    await simulation.advanceDays(0.01);
    expect([hosts().length, readyCondition().message]).toEqual([
      7,
      "waiting for you to stop etcd-0, etcd-1, etcd-2, which are then removed",
    ]);
    await finishTakeover();
    expect([hosts(), owners()]).toEqual([["x-0", "x-1", "x-2", "x-3"], ["EtcdCluster"]]);
    expect(simulation.objects.find("configMaps", "x-takeover")).toBeUndefined();
  });

  test("the cluster is given back to the source only while the source's members are up, and the takeover can then start again", async () => {
    await startAndHold();
    setSourceUp(false);
    setGoal("GiveBack");
    await waitUntilBlocked();
    expect(hosts()).toHaveLength(3);
    setSourceUp(true);
    await waitForPhase("GivenBack");
    expect([hosts(), simulation.objects.list("claims"), simulation.cluster().status.clusterID]).toEqual([
      ["etcd-0"],
      [],
      undefined,
    ]);
    setGoal("Hold");
    await waitForPhase("Holding");
    expect(hosts()).toEqual(["etcd-0", "x-0", "x-1"]);
  });

  test("the cluster is given back to the source before a deletion and before hibernation", async () => {
    await startAndHold();
    await simulation.settle({ replicas: 0 });
    await waitForPhase("GivenBack");
    expect(hosts()).toEqual(["etcd-0"]);
    simulation.objects.patch("clusters", "x", { spec: { replicas: 2 } });
    await waitForPhase("Holding");
    simulation.objects.delete("clusters", "x");
    await simulation.runUntil("it is gone", () => !simulation.objects.find("clusters", "x"));
    expect([hosts(), simulation.objects.find("configMaps", "x-takeover")]).toEqual([["etcd-0"], undefined]);
  });

  test.each(["Retain", "SnapshotThenDelete"])(
    "a deletion under %s leaves no claims, so the manifest can be applied again",
    async (deletionPolicy) => {
      await startAndHold({ deletionPolicy, finalBackup: { storeRef: { name: "s" } } });
      simulation.objects.delete("clusters", "x");
      await simulation.runUntil("it is gone", () => !simulation.objects.find("clusters", "x"));
      const reasons = simulation.objects.list("events").map(({ reason }) => reason);
      expect([hosts(), simulation.objects.list("claims")]).toEqual([["etcd-0"], []]);
      expect(reasons).not.toContain("FinalBackupFailed");
      // The simulation has no garbage collector.
      for (const kind of [
        "statefulSets",
        "services",
        "serviceAccounts",
        "configMaps",
        "networkPolicies",
        "disruptionBudgets",
      ])
        for (const { metadata } of simulation.objects.list(kind)) simulation.objects.delete(kind, metadata.name);
      await startAndHold();
      expect(readyCondition().status).toBe("True");
    },
  );

  test("a deletion in the Finishing phase still gives the cluster back to a source that was only briefly down", async () => {
    await startAndHold();
    setGoal("Finish");
    await waitForPhase("Finishing");
    setSourceUp(false);
    simulation.objects.delete("clusters", "x");
    simulation.beforeReconcile = () =>
      simulation.objects.find("clusters", "x")?.status.operation?.type === "Delete" && setSourceUp(true);
    await simulation.runUntil("it is gone", () => !simulation.objects.find("clusters", "x"));
    expect(hosts()).toEqual(["etcd-0"]);
  });

  test("a takeover is blocked when another tool removes one of the new members, and resumes when that member's claim is deleted", async () => {
    await startAndHold();
    raft.remove(raft.members.find((member) => hostOf(member) === "x-1").id);
    await waitUntilBlocked();
    expect(readyCondition().message).toMatch(/removed x-1 .*preUpgradeJob.* data-x-1/);
    simulation.objects.delete("claims", "data-x-1");
    await simulation.runUntil("it holds again", () => readyCondition().status === "True");
    expect(hosts()).toEqual(["etcd-0", "x-0", "x-1"]);
  });

  test.each([
    ["peers with TLS, and no CA", { scheme: "https" }, 'Without that key, use "kubectl kvorum import" instead'],
    [
      "a source in another namespace",
      { bootstrap: { takeOver: { endpoints: ["http://etcd.other.svc:2379"] } } },
      "http://etcd.other.svc:2379 is not",
    ],
    ["too few members", { size: 3, replicas: 3 }, "set spec.replicas to at least 4"],
    ["required TLS", { tls: { mode: "Required" } }, "set spec.tls.mode to Optional"],
    ["a different etcd release", { server: { compatibility: "v3.7" } }, "set spec.server.compatibility to v3.6"],
    [
      "a missing Secret",
      { bootstrap: { takeOver: { endpoints: ENDPOINTS, userSecretRef: { name: "root" } } } },
      "the Secret root does not exist",
    ],
  ])("a takeover is refused and changes nothing, given %s", async (_label, options, message) => {
    requestTakeover(options);
    await waitUntilBlocked();
    expect(readyCondition().message).toContain(message);
    expect([raft.membersCreated, phase(), simulation.objects.list("pods")]).toEqual([1, undefined, []]);
  });
});

test.each([
  ["http://etcd:2379", "http://etcd.ns.svc:2379"],
  ["http://etcd-0.etcd:2379/", "http://etcd-0.etcd.ns.svc:2379"],
  ["http://etcd.ns:2379", "http://etcd.ns.svc:2379"],
  ["http://ETCD-0.etcd.ns.svc.cluster.local:2380", "http://etcd-0.etcd.ns.svc:2380"],
  ["http://etcd.ns.svc.example.com:2379", "http://etcd.ns.svc:2379"],
  ["http://ns.svc.other.svc:2379", undefined],
  ["http://etcd-0.etcd.other:2379", undefined],
  ["http://10.0.0.1:2379", undefined],
  ["http://[::1]:2379", undefined],
  ["http://localhost:2379", undefined],
  ["https://etcd:2379", "https://etcd.ns.svc:2379"],
  ["https://etcd.other.svc:2379", undefined],
  ["unix://etcd:2379", undefined],
])("the operator resolves %s to %s", (url, normalized) => {
  expect(namespaceUrl(url, "ns")).toBe(normalized);
});

async function prepare(newSimulation) {
  simulation = newSimulation;
}

const ENDINGS = {
  finishing: finishTakeover,
  "giving back": async () => {
    setGoal("GiveBack");
    await waitForPhase("GivenBack");
  },
};

for (const [name, endTakeover] of process.env["KVORUM_TAKEOVER"] === "all" ? Object.entries(ENDINGS) : []) {
  test(`${name} reaches the same final state wherever the operator is killed`, EVERY_KILL_POINT, async () => {
    const scenario = { name, prepare, run: () => startAndHold().then(endTakeover) };
    const baseline = await runScenario(scenario);
    expect(await findDivergingKillPoints(scenario, baseline)).toEqual([]);
    process.stdout.write(`${name}: killed at ${baseline.killPoints.length} points\n`);
  });
}
