import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { PLAIN } from "#/test/support/operator/operator-objects.ts";
import { EVERY_KILL_POINT, runScenario, findDivergingKillPoints } from "./run-scenario.ts";
import { BAD_CLASS } from "./simulated-environment.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";

const MEBIBYTE = 2 ** 20;
const SPEC = { replicas: 3, storage: { size: "2Gi", storageClassName: "slow" }, ...PLAIN };
const FAST_CLASS_STORAGE = { renewal: "Automatic", storageClassName: "fast" };
const SMALLER_STORAGE = { renewal: "Automatic", size: "1Gi" };
const ORIGINAL_STORAGE = { ...SPEC.storage, renewal: null };

let simulation;
const raft = () => [...simulation.members.rafts.values()][0];
const claims = () => simulation.objects.list("claims");
const storageClasses = () => claims().map(({ spec }) => spec.storageClassName);
const sizes = () => claims().map(({ spec }) => spec.resources.requests.storage);
const quotasMib = () => [...simulation.members.processes.values()].map(({ quotaBytes }) => quotaBytes / MEBIBYTE);
const readyCondition = () => findCondition(simulation.cluster().status.conditions, "Ready");
const renewedCount = () => raft().membersCreated - 3;
const setStorage = (storage) => simulation.objects.patch("clusters", "x", { spec: { storage } });
/** Requests the renewal of one volume. A renewal replaces a member with a new one that has a new volume. */
const requestRenewal = (ordinal) =>
  simulation.objects.patch("claims", `data-x-${ordinal}`, { metadata: { annotations: { "kvorum.io/renew": "true" } } });
const waitUntilHealthy = () => simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));

/** Bootstraps the cluster. From then on, the deletion of a voter's claim fails the test. */
async function createCluster(newSimulation, spec = SPEC) {
  simulation = newSimulation;
  await createHealthyCluster(simulation, spec);
  const replaced = new Set();
  simulation.kube.store.onChange(({ object: { kind, metadata } }) => {
    if (kind === "StatefulSet" && metadata.finalizers?.includes("orphan") && !replaced.has(metadata.uid)) {
      replaced.add(metadata.uid);
      if (simulation.objects.list("pods").some((pod) => !pod.metadata.ownerReferences))
        throw new Error("the StatefulSet is deleted before it has adopted its pods");
    }
    if (kind !== "PersistentVolumeClaim" || !metadata.deletionTimestamp) return;
    const belongsToVoter = raft().voters.some(({ peerUrl }) =>
      peerUrl.includes(`//${metadata.name.slice("data-".length)}.`),
    );
    if (belongsToVoter) throw new Error(`${metadata.name} is deleted while its member is a voter`);
  });
}

/** Runs `action` once, before the first reconcile at which `predicate` holds. */
function runOnceWhen(predicate, action) {
  let isDone = false;
  simulation.beforeReconcile = () => {
    if (isDone || !predicate()) return;
    isDone = true;
    action();
  };
}

describe("volume renewal, which replaces members one at a time to give them new volumes", () => {
  beforeEach(async () => {
    simulation = await Simulation.start();
  });
  afterEach(() => simulation.stop());

  test("a new StorageClass replaces each volume once, the leader's last, and causes no other restart", async () => {
    await createCluster(simulation);
    const observed = { orders: new Set(), reasons: new Set(), budgets: new Set() };
    simulation.beforeReconcile = () => {
      const { operation, conditions } = simulation.cluster().status;
      if (operation) observed.orders.add(`${operation.type} ${operation.target} ${operation.attempt}`);
      observed.reasons.add(findCondition(conditions, "Degraded").reason);
      observed.budgets.add(simulation.objects.list("disruptionBudgets")[0].spec.minAvailable >= 2);
    };
    setStorage(FAST_CLASS_STORAGE);
    await waitUntilHealthy();
    expect([storageClasses(), renewedCount(), simulation.environment.podsCreated]).toEqual([
      ["fast", "fast", "fast"],
      3,
      6,
    ]);
    expect([...observed.orders]).toEqual(["Renew x-1 1", "Renew x-2 1", "Renew x-0 1"]);
    expect([[...observed.reasons], [...observed.budgets]]).toEqual([["AllMembersHealthy"], [true]]);
  });

  test("enabling renewal restarts no pod, even if the quota dates from a smaller volume size", async () => {
    await createCluster(simulation, { ...SPEC, tls: { mode: "Required" } });
    await simulation.settle({ storage: { size: "4Gi" } });
    await simulation.settle({ storage: { renewal: "Automatic" } });
    expect([simulation.environment.podsCreated, quotasMib(), isClusterHealthy(simulation)]).toEqual([
      3,
      [1024, 1024, 1024],
      true,
    ]);
  });

  test("a higher spec.storage.generation renews all volumes, and reverting it renews only those that were already replaced", async () => {
    await createCluster(simulation);
    await simulation.settle({ storage: { renewal: "Automatic", generation: 2 } });
    expect(renewedCount()).toBe(3);
    runOnceWhen(
      () => renewedCount() === 4,
      () => setStorage({ generation: 2 }),
    );
    await simulation.settle({ storage: { generation: 3 } });
    expect([renewedCount(), isClusterHealthy(simulation)]).toEqual([5, true]);
  });

  test("the annotation renews one volume without spec.storage.renewal, even if its member cannot run", async () => {
    await createCluster(simulation);
    await simulation.settle({ storage: { size: "4Gi" } });
    simulation.environment.crashing.add(claims()[2].metadata.uid);
    simulation.objects.delete("pods", "x-2");
    await simulation.settle();
    requestRenewal(2);
    await waitUntilHealthy();
    expect([renewedCount(), sizes()]).toEqual([1, ["4Gi", "4Gi", "4Gi"]]);
  });

  test("two dead members of five are renewed one after the other", async () => {
    await createCluster(simulation, { ...SPEC, replicas: 5 });
    simulation.disturb = () => {};
    for (const ordinal of [1, 2]) {
      simulation.environment.crashing.add(claims()[ordinal].metadata.uid);
      simulation.objects.delete("pods", `x-${ordinal}`);
    }
    await simulation.settle();
    for (const ordinal of [1, 2]) requestRenewal(ordinal);
    await waitUntilHealthy();
    expect(raft().membersCreated).toBe(7);
  });

  test("a member leaves the client Service five seconds before it leaves the cluster", async () => {
    await createCluster(simulation);
    let withdrawnForMs;
    runOnceWhen(
      () => raft().voters.length < 3,
      () =>
        (withdrawnForMs =
          simulation.clock.nowMs -
          Date.parse(simulation.objects.get("pods", "x-1").metadata.annotations["kvorum.io/withdrawn-at"])),
    );
    requestRenewal(1);
    await waitUntilHealthy();
    expect(withdrawnForMs).toBeGreaterThanOrEqual(5000);
  });

  test("volumes that are larger than requested keep their quota, and a renewal is blocked if the data would not fit the requested size", async () => {
    await createCluster(simulation, { ...SPEC, storage: { size: "1Gi", renewal: "Automatic" } });
    for (const { metadata } of claims())
      simulation.objects.setStatus("claims", metadata.name, { capacity: { storage: "10Gi" } });
    await simulation.settle({ server: { snapshotCount: 500 } });
    simulation.members.space.store(3000 * MEBIBYTE);
    simulation.environment.smallestVolume = "10Gi";
    // The operator first sees the new claim while it is pending.
    const setStatus = (status) => simulation.objects.setStatus("claims", "data-x-3", status);
    runOnceWhen(
      () => claims().length === 4,
      () => setStatus({ phase: "Pending", capacity: null }),
    );
    await simulation.settle({ replicas: 4 });
    setStatus({ phase: "Bound", capacity: { storage: "10Gi" } });
    await waitUntilHealthy();
    requestRenewal(1);
    await simulation.settle();
    expect([quotasMib(), readyCondition().reason]).toEqual([[5120, 5120, 5120, 5120], "RenewalBlocked"]);
  });

  test("no member is removed while another one is down", async () => {
    await createCluster(simulation);
    simulation.environment.crashing.add(claims()[2].metadata.uid);
    simulation.objects.delete("pods", "x-2");
    requestRenewal(1);
    await simulation.settle();
    expect([raft().voters.length, readyCondition().message]).toEqual([
      3,
      expect.stringMatching(/^waiting to replace .* x-1: x-2/),
    ]);
  });

  test("a smaller volume size triggers a defragmentation before the first member is removed, and lowers the quota", async () => {
    await createCluster(simulation);
    simulation.members.space.store(600 * MEBIBYTE);
    simulation.members.space.store(400 * MEBIBYTE);
    runOnceWhen(
      () => raft().voters.length < 3,
      () => expect(simulation.members.space.defragmented).toHaveLength(3),
    );
    setStorage(SMALLER_STORAGE);
    await waitUntilHealthy();
    expect([sizes(), quotasMib(), simulation.cluster().status.volumeSize]).toEqual([
      ["1Gi", "1Gi", "1Gi"],
      [512, 512, 512],
      "1Gi",
    ]);
  });

  test("a size that is too small for the data changes nothing", async () => {
    await createCluster(simulation);
    simulation.members.space.store(410 * MEBIBYTE);
    const before = structuredClone(simulation.objects.get("statefulSets", "x").spec);
    await simulation.settle({ storage: SMALLER_STORAGE });
    expect(readyCondition()).toMatchObject({
      reason: "RenewalBlocked",
      message: expect.stringContaining("new quota of 512Mi"),
    });
    expect([simulation.objects.get("statefulSets", "x").spec, renewedCount()]).toEqual([before, 0]);
  });

  test("an automatically grown volume is kept while autoGrow is set, and shrinks once autoGrow is removed", async () => {
    await createCluster(simulation, {
      ...SPEC,
      storage: { size: "1Gi", renewal: "Automatic", autoGrow: { limit: "2Gi" } },
    });
    simulation.members.space.store(420 * MEBIBYTE);
    await simulation.advanceDays(0.001);
    expect([sizes(), quotasMib(), renewedCount()]).toEqual([["1536Mi", "1536Mi", "1536Mi"], [768, 768, 768], 0]);
    simulation.members.space.store(100 * MEBIBYTE);
    await simulation.settle({ storage: { autoGrow: null } });
    expect([sizes(), quotasMib(), renewedCount()]).toEqual([["1Gi", "1Gi", "1Gi"], [512, 512, 512], 3]);
    expect(simulation.cluster().status.autoGrowSize).toBe("1Gi");
  });

  test("a larger size replaces the volumes only if their class cannot expand them", async () => {
    await createCluster(simulation);
    let refusal = "exceeded quota";
    simulation.kube.refuse = ({ verb, kind, name }) => {
      const isSmall = simulation.objects.find("claims", name)?.spec.resources.requests.storage === "2Gi";
      const isRefused = verb === "patch" && kind === "PersistentVolumeClaim" && isSmall;
      return isRefused ? new KubeError({ kind: "Forbidden" }, refusal, { status: 403 }) : undefined;
    };
    await simulation.settle({ storage: { renewal: "Automatic", size: "4Gi" } });
    expect([readyCondition().reason, renewedCount()]).toEqual(["ObjectRefused", 0]);
    refusal = "the storageclass that provisions the pvc must support resize";
    await waitUntilHealthy();
    expect([sizes(), renewedCount()]).toEqual([["4Gi", "4Gi", "4Gi"], 3]);
  });

  test("a class that an admission webhook rewrites is renewed only once", async () => {
    await createCluster(simulation);
    simulation.beforeReconcile = () => {
      for (const { metadata } of claims())
        simulation.objects.patch("claims", metadata.name, { spec: { storageClassName: "slow" } });
    };
    setStorage(FAST_CLASS_STORAGE);
    await waitUntilHealthy();
    expect(renewedCount()).toBe(3);
  });

  test("a single-member cluster reports that it must scale up, and the new members get the new class", async () => {
    await createCluster(simulation, { ...SPEC, replicas: 1 });
    await simulation.settle({ storage: FAST_CLASS_STORAGE });
    expect(readyCondition()).toMatchObject({
      reason: "RenewalBlocked",
      message: expect.stringContaining("spec.replicas to 3"),
    });
    await simulation.settle({ replicas: 3 });
    expect([storageClasses(), raft().membersCreated, isClusterHealthy(simulation)]).toEqual([
      ["fast", "fast", "fast"],
      4,
      true,
    ]);
  });

  test.each([
    ["the class", { storageClassName: "slow" }],
    ["the whole change", ORIGINAL_STORAGE],
    ["to an unset class", { storageClassName: null, renewal: null }],
  ])(
    "a class that never binds blocks the renewal, and the cluster recovers after reverting %s",
    async (_label, storage) => {
      await createCluster(simulation);
      await simulation.settle({ storage: { ...FAST_CLASS_STORAGE, storageClassName: BAD_CLASS } });
      await simulation.advanceDays(0.01);
      expect([raft().voters.length, readyCondition().reason]).toEqual([2, "RenewalBlocked"]);
      expect(readyCondition().message).toMatch(
        /PVC data-x-1 of StorageClass missing is Pending \(ProvisioningFailed: .* not found/,
      );
      setStorage(storage);
      await waitUntilHealthy();
      expect([storageClasses().includes(BAD_CLASS), renewedCount()]).toEqual([false, 1]);
    },
  );

  test("reverting a size reduction restores the original size and quota", async () => {
    await createCluster(simulation);
    runOnceWhen(
      () => quotasMib().includes(512) && renewedCount() === 1,
      () => setStorage(ORIGINAL_STORAGE),
    );
    setStorage(SMALLER_STORAGE);
    await waitUntilHealthy();
    expect([sizes(), quotasMib(), renewedCount()]).toEqual([["2Gi", "2Gi", "2Gi"], [1024, 1024, 1024], 1]);
  });

  test.each([
    ["is being deleted", () => simulation.objects.find("statefulSets", "x")?.metadata.deletionTimestamp],
    ["is gone", () => !simulation.objects.find("statefulSets", "x")],
  ])("hibernation and deletion stop the pods while the StatefulSet %s", async (_label, predicate) => {
    // The operator would otherwise create the next StatefulSet in the round in which the last one goes.
    simulation.kube.store.onChange(
      ({ type }) => type === "DELETED" && queueMicrotask(() => simulation.beforeReconcile?.()),
    );
    const waitForNoPods = () =>
      simulation.runUntil("no pod is left", () => simulation.objects.list("pods").length === 0);
    await createCluster(simulation);
    runOnceWhen(predicate, () => simulation.objects.patch("clusters", "x", { spec: { replicas: 0 } }));
    setStorage({ renewal: "Automatic" });
    await waitForNoPods();
    await simulation.settle({ replicas: 3 });
    runOnceWhen(predicate, () => simulation.objects.delete("clusters", "x"));
    setStorage({ renewal: null });
    await waitForNoPods();
    expect([claims().length, simulation.objects.list("clusters")]).toEqual([3, []]);
  });
});

const changeStorage = (storage, beforeChange) => async () => {
  beforeChange?.();
  setStorage(storage);
  await waitUntilHealthy();
};
const scaleTo = async (replicas) => {
  await simulation.settle({ replicas });
  await waitUntilHealthy();
};

/** Scenarios in which the operator is killed at every step. They take minutes, so only `npm run verify` runs them. */
const KILL_SCENARIOS = [
  { name: "a new StorageClass", run: changeStorage(FAST_CLASS_STORAGE) },
  { name: "a smaller size", run: changeStorage(SMALLER_STORAGE) },
  {
    name: "a revert after the first removal",
    run: changeStorage(FAST_CLASS_STORAGE, () =>
      runOnceWhen(
        () => raft().voters.length < 3,
        () => setStorage(ORIGINAL_STORAGE),
      ),
    ),
  },
  {
    name: "a revert after the first new member",
    run: changeStorage(FAST_CLASS_STORAGE, () =>
      runOnceWhen(
        () => renewedCount() === 1,
        () => setStorage({ storageClassName: "slow" }),
      ),
    ),
  },
  {
    name: "a class that never binds, and its revert",
    run: async () => {
      setStorage({ ...FAST_CLASS_STORAGE, storageClassName: BAD_CLASS });
      await simulation.runUntil("a claim is pending", () => storageClasses().includes(BAD_CLASS));
      await changeStorage(ORIGINAL_STORAGE)();
    },
  },
  { name: "scaling from 3 to 5 and back to 3, as an autoscaler does", run: () => scaleTo(5).then(() => scaleTo(3)) },
];

for (const { name, run } of process.env["KVORUM_RENEWAL"] === "all" ? KILL_SCENARIOS : []) {
  test(`${name}: reaches the same final state wherever the operator is killed`, EVERY_KILL_POINT, async () => {
    const scenario = { name, prepare: (newSimulation) => createCluster(newSimulation), run };
    const baseline = await runScenario(scenario);
    expect(await findDivergingKillPoints(scenario, baseline)).toEqual([]);
    process.stdout.write(`${name}: killed at ${baseline.killPoints.length} points\n`);
  });
}
