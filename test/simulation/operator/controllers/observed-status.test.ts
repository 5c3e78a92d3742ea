import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { restoreProgress } from "#/operator/plugin/restore-progress.ts";
import { incarnationOf } from "#/operator/types/cluster/incarnation.ts";
import { findCondition, timestamp } from "#/operator/types/condition.ts";
import { AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import { etcdBackup, etcdCluster, etcdRestore, etcdUser, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { pluginProblems } from "./plugin-problems.ts";
import { BAD_CLASS, CRASHING_IMAGE, NON_EXPANDING_CLASS } from "./simulated-environment.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";

const MEBIBYTE = 2 ** 20;
const TEN_MINUTES_IN_DAYS = 10 / (24 * 60);
const NON_EXPANDING_SPEC = { replicas: 1, storage: { size: "256Mi", storageClassName: NON_EXPANDING_CLASS }, ...PLAIN };

let simulation: Simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const status = () => simulation.cluster().status;
const condition = (type: string) => findCondition(status().conditions, type);
const conditionState = (type: string) => `${condition(type).status} ${condition(type).reason}`;
const requestedSize = () => simulation.objects.get("claims", "data-x-0").spec.resources.requests.storage;
const eventNotes = (reason: string) =>
  simulation.objects.list("events").flatMap((event) => (event.reason === reason ? [event.note] : []));
const problems = () => pluginProblems(simulation).map(({ message }) => message);

function setClaimCondition(type: string, message: string): void {
  const conditions = [{ type, status: "True", message, lastTransitionTime: timestamp(simulation.clock.nowMs) }];
  simulation.objects.setStatus("claims", "data-x-0", { conditions });
}

describe("a volume expansion that the storage provider does not perform", () => {
  test("the status keeps the real size, the expansion stalls with the claim's warning, and the change can be reverted", async () => {
    await createHealthyCluster(simulation, NON_EXPANDING_SPEC);
    await simulation.settle({ storage: { size: "20Ti" } });
    expect([
      status().volumeSize,
      conditionState("Ready"),
      conditionState("Progressing"),
      conditionState("Degraded"),
    ]).toEqual(["256Mi", "False ExpandingVolumes", "True ExpandingVolumes", "False AllMembersHealthy"]);
    simulation.environment.warn("data-x-0", "VolumeResizeFailed", "the limit is 16Ti");
    await simulation.advanceDays(TEN_MINUTES_IN_DAYS);
    const expectedMessage = "PVC data-x-0 has 256Mi of 20Ti (VolumeResizeFailed: the limit is 16Ti)";
    expect([conditionState("Progressing"), conditionState("Degraded")]).toEqual([
      "False ExpansionStalled",
      "True ExpansionStalled",
    ]);
    expect([problems(), eventNotes("ExpansionStalled")]).toEqual([
      [expect.stringContaining(expectedMessage)],
      [expect.stringContaining(expectedMessage)],
    ]);
    await simulation.settle({ storage: { size: "256Mi" } });
    expect([conditionState("Ready"), simulation.environment.podsCreated]).toEqual(["True ClusterAvailable", 1]);
  });

  test("the expansion stalls five minutes after it is requested, even if the cluster was not Ready before", async () => {
    await createHealthyCluster(simulation, NON_EXPANDING_SPEC);
    simulation.members.space.store(50 * MEBIBYTE);
    await simulation.settle({ server: { quotaBackendBytes: "16Mi" } });
    await simulation.advanceDays(TEN_MINUTES_IN_DAYS);
    await simulation.settle({ server: { quotaBackendBytes: null }, storage: { size: "1Gi" } });
    expect(conditionState("Ready")).toBe("False ExpandingVolumes");
    await simulation.advanceDays(TEN_MINUTES_IN_DAYS);
    expect(conditionState("Ready")).toBe("False ExpansionStalled");
  });

  test("the expansion stalls at once if the claim has an error, and a corrected size is applied to the claim", async () => {
    await createHealthyCluster(simulation, NON_EXPANDING_SPEC);
    await simulation.settle({ storage: { size: "20Ti" } });
    setClaimCondition("ControllerResizeError", "too large");
    await simulation.settle();
    expect(condition("Degraded").message).toContain("(ControllerResizeError: too large)");
    await simulation.settle({ storage: { size: "20Gi" } });
    expect(requestedSize()).toBe("20Gi");
  });

  test("the status reports FileSystemResizePending, which blocks neither a restart nor a defragmentation", async () => {
    await createHealthyCluster(simulation, NON_EXPANDING_SPEC);
    await simulation.settle({ storage: { size: "1Gi" } });
    setClaimCondition("FileSystemResizePending", "");
    await simulation.settle({ server: { snapshotCount: 500 } });
    expect([simulation.environment.podsCreated, eventNotes("RolloutCompleted").length]).toEqual([2, 1]);
    simulation.members.space.store(120 * MEBIBYTE);
    simulation.members.space.store(10 * MEBIBYTE);
    await simulation.advanceDays(TEN_MINUTES_IN_DAYS);
    expect(condition("Degraded").message).toContain("256Mi of 1Gi (FileSystemResizePending)");
    expect(simulation.members.space.defragmented).toHaveLength(1);
  });

  test("removing autoGrow reverts an expansion that autoGrow started", async () => {
    await createHealthyCluster(simulation, {
      ...NON_EXPANDING_SPEC,
      storage: { ...NON_EXPANDING_SPEC.storage, autoGrow: { limit: "1Gi" } },
    });
    simulation.members.space.store(110 * MEBIBYTE);
    await simulation.advanceDays(0.001);
    expect([requestedSize(), condition("Ready").status]).toEqual(["384Mi", "False"]);
    await simulation.settle({ storage: { autoGrow: null } });
    expect([status().autoGrowSize, isClusterHealthy(simulation)]).toEqual(["256Mi", true]);
  });
});

test("the status shows the capacity of a volume that is larger than requested, and no expansion is needed up to that capacity", async () => {
  simulation.environment.smallestVolume = "1Gi";
  await createHealthyCluster(simulation, NON_EXPANDING_SPEC);
  await simulation.settle({ storage: { size: "1Gi" } });
  expect([status().volumeSize, requestedSize(), isClusterHealthy(simulation)]).toEqual(["1Gi", "256Mi", true]);
});

test("if the first claim never binds, the status names it and shows no size, and a problem is reported after five minutes", async () => {
  simulation.objects.create(
    "clusters",
    etcdCluster({ ...NON_EXPANDING_SPEC, storage: { storageClassName: BAD_CLASS } }),
  );
  await simulation.settle();
  const expectedMessage = "PVC data-x-0 of StorageClass missing is Pending (ProvisioningFailed";
  expect([status().volumeSize, condition("Degraded").status]).toEqual([undefined, "False"]);
  expect(condition("Ready").message).toContain(expectedMessage);
  await simulation.advanceDays(TEN_MINUTES_IN_DAYS);
  expect(problems()).toEqual([expect.stringContaining(expectedMessage)]);
});

describe("a crash loop", () => {
  const CRASH = "CrashLoopBackOff, exit code 1: cannot open the data directory";

  test("a crash loop of a new cluster's only pod degrades the cluster and is reported as a problem", async () => {
    simulation.objects.create(
      "clusters",
      etcdCluster({ ...NON_EXPANDING_SPEC, image: { repository: CRASHING_IMAGE } }),
    );
    await simulation.settle();
    expect([conditionState("Degraded"), problems()]).toEqual([
      "True MemberUnhealthy",
      [expect.stringContaining(CRASH)],
    ]);
    const lastState = { terminated: { exitCode: 1 } };
    simulation.objects.setStatus("pods", "x-0", { containerStatuses: [{ state: { running: {} }, lastState }] });
    await simulation.settle();
    expect(conditionState("Degraded")).toBe("True MemberUnhealthy");
  });

  test("a crash loop of a pod that is not a member yet also degrades the cluster", async () => {
    await createHealthyCluster(simulation, NON_EXPANDING_SPEC);
    simulation.beforeReconcile = () => {
      const claim = simulation.objects.find("claims", "data-x-1");
      if (claim) simulation.environment.crashing.add(claim.metadata.uid);
    };
    await simulation.settle({ replicas: 2 });
    expect([conditionState("Available"), problems()[0]]).toEqual([
      "True ClusterAvailable",
      expect.stringContaining(CRASH),
    ]);
  });
});

test("a lost quorum and hibernation both clear the leader in the status, and emit no membership events", async () => {
  await createHealthyCluster(simulation);
  const added = eventNotes("MemberAdded");
  expect(added).toHaveLength(3);
  simulation.lostIncarnation = incarnationOf(simulation.cluster());
  simulation.disturb = () => {};
  for (const name of ["x-0", "x-1"]) {
    simulation.environment.crashing.add(simulation.objects.get("claims", `data-${name}`).metadata.uid);
    simulation.objects.delete("pods", name);
  }
  await simulation.settle();
  expect([conditionState("QuorumHealthy"), status().leader]).toEqual(["False QuorumLost", ""]);
  simulation.environment.crashing.clear();
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
  await simulation.settle({ replicas: 0 });
  expect(status().leader).toBe("");
  await simulation.settle({ replicas: 3 });
  const repeatedEvents = simulation.objects
    .list("events")
    .filter(({ reason, series }) => reason === "MemberAdded" && series);
  expect([
    isClusterHealthy(simulation),
    eventNotes("MemberAdded"),
    repeatedEvents,
    eventNotes("MemberRemoved"),
  ]).toEqual([true, added, [], []]);
});

test("a restore that is blocked by an alarm names the alarm and its runbook, and completes once the alarm is cleared", async () => {
  await createHealthyCluster(simulation, { ...NON_EXPANDING_SPEC, maintenance: { defragment: "Disabled" } });
  simulation.objects.create("backups", etcdBackup());
  await simulation.settle();
  simulation.members.space.raise(AlarmType.NOSPACE);
  const { name } = simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true })).metadata;
  const restore = () => simulation.objects.get("restores", name);
  await simulation.runUntil("the members have joined", () => restore().status?.phase === "Joining");
  expect(findCondition(restore().status.conditions, "Complete").reason).toBe("NoSpace");
  expect(restoreProgress(restore()).message).toMatch(/NOSPACE.*docs\/runbooks\/no-space\.md#nospace/);
  simulation.members.space.alarms = [];
  await simulation.runUntil("it has completed", () => restore().status.phase === "Completed");
});

test("an EtcdUser reports that its Secret is rejected, and becomes ready once it is accepted", async () => {
  await createHealthyCluster(simulation, { replicas: 1, auth: { enabled: true } });
  const refusal = new KubeError({ kind: "Forbidden" }, "create secrets: exceeded quota", { status: 403 });
  simulation.kube.refuse = ({ kind }) => (kind === "Secret" ? refusal : undefined);
  const { name } = simulation.objects.create("users", etcdUser()).metadata;
  const ready = () => findCondition(simulation.objects.get("users", name).status?.conditions, "Ready");
  await simulation.settle();
  expect(ready()).toMatchObject({ reason: "SecretRefused", message: expect.stringContaining("exceeded quota") });
  simulation.kube.refuse = () => undefined;
  await simulation.runUntil("it is ready", () => ready().status === "True");
});
