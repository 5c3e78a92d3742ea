import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import type { StoredObject } from "#/test/support/fake-kube/json-object.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { BAD_IMAGE, NON_EXPANDING_CLASS } from "./simulated-environment.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";

const MEBIBYTE = 2 ** 20;
const QUOTA = 512 * MEBIBYTE;
const SPEC = { replicas: 3, storage: { size: "1Gi" }, ...PLAIN } as const;

let simulation: Simulation;
let events: StoredObject[];
beforeEach(async () => {
  simulation = await Simulation.start();
  events = [];
  simulation.kube.store.onChange(({ resource, type, object }) => {
    if (resource === "events.k8s.io/v1/events" && type === "ADDED") events.push(object);
  });
});
afterEach(() => simulation.stop());

const space = () => simulation.members.space;
const condition = (type: string) => findCondition(simulation.cluster().status?.conditions, type);
const quotasMib = () => [...simulation.members.processes.values()].map(({ quotaBytes }) => quotaBytes / MEBIBYTE);
const claimSizes = () =>
  simulation.objects.list("claims").map((claim) => JSON.stringify(claim).match(/"storage":"(\w+)"/)?.[1]);
const eventNotes = (reason: string) =>
  events.filter((event) => event["reason"] === reason).map((event) => String(event["note"]));

const setCapacity = (ordinal: number, storage: string) =>
  simulation.objects.setStatus("claims", `data-x-${String(ordinal)}`, { capacity: { storage } });

/** Sets the size of the data, and waits for the operator, which polls an idle cluster every ten seconds. */
async function setDataSize(bytes: number): Promise<void> {
  space().store(bytes);
  simulation.passTime(10_000);
  await simulation.settle();
}

async function exhaustQuota(): Promise<void> {
  space().raise(AlarmType.NOSPACE);
  await setDataSize(QUOTA);
}

describe("defragmentation", () => {
  test("a new cluster defragments one member at a time, the leader last, and stays Ready", async () => {
    await createHealthyCluster(simulation, SPEC);
    const ready = condition("Ready");
    await setDataSize(0.85 * QUOTA);
    await setDataSize(0.7 * QUOTA);
    expect(space().defragmented).toEqual([]);
    await setDataSize(0.6 * QUOTA);
    const [raft] = simulation.members.rafts.values();
    expect(new Set(space().defragmented).size).toBe(3);
    expect(space().defragmented.slice(2)).toEqual([raft.leader]);
    expect(condition("Ready")).toEqual(ready);
    expect(eventNotes("DefragmentationStarted")).toContain("defragmenting x-1 to free unused space");
  });

  test("disarms NOSPACE once the data is below 90% of the quota, and keeps a member's CORRUPT", async () => {
    await createHealthyCluster(simulation, SPEC);
    space().alarms.push({
      memberID: BigInt(`0x${simulation.cluster().status.members[0].id}`),
      alarm: AlarmType.CORRUPT,
    });
    await exhaustQuota();
    await setDataSize(0.92 * QUOTA);
    expect([space().defragmented, condition("Available")?.reason]).toEqual([[], "NoSpace"]);
    await setDataSize(0.88 * QUOTA);
    expect(space().alarms.map(({ alarm }) => alarm)).toEqual([AlarmType.CORRUPT]);
    expect(eventNotes("AlarmDisarmed")).toHaveLength(1);
  });

  test("keeps an alarm that was caused by memory, and names the memory limit in the condition", async () => {
    await createHealthyCluster(simulation, SPEC);
    space().isMemoryFull = true;
    space().raise(AlarmType.NOSPACE);
    await setDataSize(0.1 * QUOTA);
    expect(space().alarms).toHaveLength(1);
    expect(condition("Available")?.message).toContain("spec.resources.limits.memory");
  });

  test("a rollout that has stalled does not keep writes blocked", async () => {
    await createHealthyCluster(simulation, SPEC);
    await simulation.settle({ image: { repository: BAD_IMAGE } });
    await exhaustQuota();
    await setDataSize(0.1 * QUOTA);
    expect([space().alarms, condition("Ready")?.reason]).toEqual([[], expect.stringMatching(/^Rollout/)]);
  });

  test("a defragmentation that has just failed is reported, and not repeated", async () => {
    await createHealthyCluster(simulation, SPEC);
    space().hasDefragmentationFailed = true;
    await exhaustQuota();
    await setDataSize(0.1 * QUOTA);
    expect([space().defragmented, condition("Available")?.message]).toEqual([
      [],
      expect.stringContaining("x-0 failed"),
    ]);
  });

  test.each([
    ["has defragmentation disabled", () => simulation.settle({ maintenance: { defragment: "Disabled" } })],
    ["is paused", () => simulation.settle({ paused: true })],
    [
      "was last reconciled by an earlier operator release",
      () => simulation.objects.setStatus("clusters", "x", { maintenance: null }),
    ],
    ["runs a release that does not report its space", () => (space().isReported = false)],
  ])("a cluster that %s is not defragmented", async (_label, change) => {
    await createHealthyCluster(simulation, SPEC);
    await Promise.resolve(change());
    await exhaustQuota();
    await setDataSize(0.1 * QUOTA);
    expect([space().defragmented, space().alarms.length]).toEqual([[], 1]);
  });

  test("removing spec.maintenance keeps the defragmentation setting, and so does an adoption", async () => {
    const mode = () => simulation.cluster().status?.maintenance?.defragment;
    await createHealthyCluster(simulation, { ...SPEC, maintenance: { defragment: "Disabled" } });
    await simulation.settle({ maintenance: null });
    expect(mode()).toBe("Disabled");
    const formerUid = simulation.cluster().metadata.uid;
    simulation.objects.delete("clusters", "x");
    await simulation.runUntil("it is gone", () => simulation.objects.list("pods").length === 0);
    simulation.objects.create("clusters", etcdCluster(SPEC));
    await simulation.runUntil("it finds the volumes", () => condition("Progressing")?.reason === "ForeignVolume");
    await simulation.settle({ bootstrap: { adopt: formerUid } });
    await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
    await simulation.settle({ bootstrap: null });
    expect(mode()).toBe("Disabled");
  });
});

describe("the SpaceLow condition", () => {
  test("SpaceLow raises one warning at 80%, and clears below 75%", async () => {
    await createHealthyCluster(simulation, SPEC);
    const observed = [];
    for (const quotaFraction of [0.79, 0.81, 0.77, 0.82, 0.74]) {
      await setDataSize(quotaFraction * QUOTA);
      observed.push(condition("SpaceLow")?.status);
    }
    expect(observed).toEqual(["False", "True", "True", "True", "False"]);
    expect(eventNotes("ActionNeeded")).toEqual([
      expect.stringMatching(/uses 80% of its quota of 512Mi.*rejects writes.*autoGrow/),
    ]);
    expect(eventNotes("ActionNeeded")[0]).not.toContain("autoCompaction");
  });

  test("SpaceLow shows the actual percentage, even above 100", async () => {
    await createHealthyCluster(simulation, SPEC);
    await setDataSize(3.155 * QUOTA);
    expect(condition("SpaceLow")?.message).toContain("uses 315% of its quota of 512Mi");
  });

  test("SpaceLow suggests autoCompaction if old revisions are the cause", async () => {
    await createHealthyCluster(simulation, { ...SPEC, server: { autoCompaction: { retention: "0s" } } });
    space().oldRevisions = 1000;
    await setDataSize(0.85 * QUOTA);
    expect(condition("SpaceLow")?.message).toContain("set spec.server.autoCompaction");
    await simulation.settle({ server: { autoCompaction: { mode: "Periodic", retention: "24h" } } });
    expect(condition("SpaceLow")?.message).toContain("shorten spec.server.autoCompaction.retention");
  });
});

describe("autoGrow", () => {
  const AUTO_GROW_SPEC = { ...SPEC, storage: { size: "1Gi", autoGrow: { limit: "2Gi" } } } as const;

  test("grows the volumes and the quota by half, up to the limit, without changing the spec", async () => {
    await createHealthyCluster(simulation, AUTO_GROW_SPEC);
    expect([quotasMib(), eventNotes("VolumesGrowing")]).toEqual([[512, 512, 512], []]);
    await setDataSize(420 * MEBIBYTE);
    expect([claimSizes(), quotasMib()]).toEqual([
      ["1536Mi", "1536Mi", "1536Mi"],
      [768, 768, 768],
    ]);
    expect(condition("SpaceLow")?.status).toBe("False");
    await setDataSize(900 * MEBIBYTE);
    expect([claimSizes(), quotasMib()]).toEqual([
      ["2Gi", "2Gi", "2Gi"],
      [1024, 1024, 1024],
    ]);
    expect(condition("SpaceLow")?.message).toContain("increase spec.storage.autoGrow.limit");
    expect([eventNotes("VolumesGrowing").length, simulation.cluster().spec.storage.size]).toEqual([2, "1Gi"]);
  });

  test("the quota does not grow until every volume has its new capacity", async () => {
    await createHealthyCluster(simulation, {
      ...AUTO_GROW_SPEC,
      storage: { ...AUTO_GROW_SPEC.storage, storageClassName: NON_EXPANDING_CLASS },
    });
    await setDataSize(420 * MEBIBYTE);
    for (const ordinal of [0, 1]) setCapacity(ordinal, "1536Mi");
    await setDataSize(440 * MEBIBYTE);
    expect([claimSizes()[0], quotasMib(), condition("SpaceLow")?.reason]).toEqual([
      "1536Mi",
      [512, 512, 512],
      "VolumesGrowing",
    ]);
    await setDataSize(500 * MEBIBYTE);
    expect(eventNotes("ActionNeeded")).toEqual([expect.stringContaining("the growth has not finished")]);
    setCapacity(2, "1536Mi");
    await simulation.settle();
    expect(quotasMib()).toEqual([768, 768, 768]);
  });

  test("the grown quota survives removing autoGrow, adding a member, changing the template and deleting the StatefulSet", async () => {
    await createHealthyCluster(simulation, { ...SPEC, storage: { size: "20Gi", autoGrow: { limit: "30Gi" } } });
    await setDataSize(9000 * MEBIBYTE);
    const observed = new Set<number>();
    simulation.disturb = () => quotasMib().forEach((quota) => observed.add(quota));
    await simulation.settle({ storage: { autoGrow: null }, replicas: 4, server: { snapshotCount: 500 } });
    await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
    await simulation.settle({ replicas: 0 });
    simulation.objects.delete("statefulSets", "x");
    await simulation.settle({ replicas: 4 });
    await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
    expect([[...observed], new Set(claimSizes())]).toEqual([[15 * 1024], new Set(["30Gi"])]);
  });

  test("enlarging one claim manually does not enlarge the others", async () => {
    await createHealthyCluster(simulation, AUTO_GROW_SPEC);
    simulation.objects.patch("claims", "data-x-0", { spec: { resources: { requests: { storage: "9Gi" } } } });
    await simulation.settle();
    expect(claimSizes()).toEqual(["9Gi", "1Gi", "1Gi"]);
  });

  test("a new member's volume has the grown size from the start", async () => {
    await createHealthyCluster(simulation, AUTO_GROW_SPEC);
    await setDataSize(600 * MEBIBYTE);
    const sizes = new Set();
    simulation.kube.store.onChange(
      ({ object }) => object.kind === "PersistentVolumeClaim" && sizes.add(object.spec.resources.requests.storage),
    );
    await simulation.settle({ replicas: 4 });
    expect([[...sizes], isClusterHealthy(simulation)]).toEqual([["1536Mi"], true]);
  });

  test("a cluster that adopts grown volumes keeps their quota", async () => {
    await createHealthyCluster(simulation, AUTO_GROW_SPEC);
    await setDataSize(600 * MEBIBYTE);
    const formerUid = simulation.cluster().metadata.uid;
    simulation.objects.delete("clusters", "x");
    await simulation.runUntil("it is gone", () => simulation.objects.list("pods").length === 0);
    simulation.objects.create("clusters", etcdCluster({ ...SPEC, bootstrap: { adopt: formerUid } }));
    await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
    expect(quotasMib()).toEqual([768, 768, 768]);
  });

  test("reports an expansion that is rejected for some claims, and cancels it when autoGrow is removed", async () => {
    await createHealthyCluster(simulation, AUTO_GROW_SPEC);
    simulation.kube.refuse = ({ verb, kind }) =>
      verb === "patch" &&
      kind === "PersistentVolumeClaim" &&
      claimSizes()[0] !== "1Gi" &&
      simulation.cluster().spec.storage.autoGrow
        ? new KubeError({ kind: "Forbidden" }, "exceeded quota", { status: 403 })
        : undefined;
    await setDataSize(420 * MEBIBYTE);
    expect(condition("Degraded")?.message).toContain("remove spec.storage.autoGrow");
    await simulation.settle({ storage: { autoGrow: null } });
    expect([simulation.cluster().status?.autoGrowSize, condition("Ready")?.status]).toEqual(["1Gi", "True"]);
  });
});
