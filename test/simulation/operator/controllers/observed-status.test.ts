import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KubeError } from "../../../../operator/kube/kube-error.ts";
import { restoreProgress } from "../../../../operator/plugin/commands/restore.ts";
import { findProblems } from "../../../../operator/plugin/status/problems.ts";
import { incarnationOf } from "../../../../operator/types/cluster/incarnation.ts";
import { findCondition, timestamp } from "../../../../operator/types/condition.ts";
import { AlarmType } from "../../../../server/proto/gen/rpc_pb.js";
import { etcdBackup, etcdCluster, etcdRestore, etcdUser, PLAIN } from "../../../support/operator-objects.ts";
import { BAD_CLASS, CRASHING_IMAGE, RIGID_CLASS } from "./nature.ts";
import { Simulation } from "./simulation.ts";
import { healthyCluster, isWell } from "./situations.ts";

const MEBIBYTE = 2 ** 20;
const TEN_MINUTES_IN_DAYS = 10 / (24 * 60);
const RIGID = { replicas: 1, storage: { size: "256Mi", storageClassName: RIGID_CLASS }, ...PLAIN };

let simulation: Simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const status = () => simulation.cluster().status;
const condition = (type: string) => findCondition(status().conditions, type);
const stateOf = (type: string) => `${condition(type).status} ${condition(type).reason}`;
const request = () => simulation.objects.get("claims", "data-x-0").spec.resources.requests.storage;
const notes = (reason: string) =>
  simulation.objects.list("events").flatMap((event) => (event.reason === reason ? [event.note] : []));
const attention = () =>
  findProblems(simulation.cluster(), undefined, simulation.clock.nowMs).map(({ message }) => message);

function setClaimCondition(type: string, message: string): void {
  const conditions = [{ type, status: "True", message, lastTransitionTime: timestamp(simulation.clock.nowMs) }];
  simulation.objects.setStatus("claims", "data-x-0", { conditions });
}

describe("an expansion that the provider does not perform", () => {
  test("keeps the real size in the status, stalls with the claim's warning, and can be reverted", async () => {
    await healthyCluster(simulation, RIGID);
    await simulation.lives({ storage: { size: "20Ti" } });
    expect([status().volumeSize, stateOf("Ready"), stateOf("Progressing"), stateOf("Degraded")]).toEqual([
      "256Mi",
      "False ExpandingVolumes",
      "True ExpandingVolumes",
      "False AllMembersHealthy",
    ]);
    simulation.nature.warn("data-x-0", "VolumeResizeFailed", "the limit is 16Ti");
    await simulation.after(TEN_MINUTES_IN_DAYS);
    const told = "PVC data-x-0 has 256Mi of 20Ti (VolumeResizeFailed: the limit is 16Ti)";
    expect([stateOf("Progressing"), stateOf("Degraded")]).toEqual(["False ExpansionStalled", "True ExpansionStalled"]);
    expect([attention(), notes("ExpansionStalled")]).toEqual([
      [expect.stringContaining(told)],
      [expect.stringContaining(told)],
    ]);
    await simulation.lives({ storage: { size: "256Mi" } });
    expect([stateOf("Ready"), simulation.nature.everPods]).toEqual(["True ClusterAvailable", 1]);
  });

  test("stalls five minutes after its request, even if the cluster was not Ready before", async () => {
    await healthyCluster(simulation, RIGID);
    simulation.members.space.store(50 * MEBIBYTE);
    await simulation.lives({ server: { quotaBackendBytes: "16Mi" } });
    await simulation.after(TEN_MINUTES_IN_DAYS);
    await simulation.lives({ server: { quotaBackendBytes: null }, storage: { size: "1Gi" } });
    expect(stateOf("Ready")).toBe("False ExpandingVolumes");
    await simulation.after(TEN_MINUTES_IN_DAYS);
    expect(stateOf("Ready")).toBe("False ExpansionStalled");
  });

  test("stalls at once if the claim has an error, and a corrected size reaches the claim", async () => {
    await healthyCluster(simulation, RIGID);
    await simulation.lives({ storage: { size: "20Ti" } });
    setClaimCondition("ControllerResizeError", "too large");
    await simulation.lives();
    expect(condition("Degraded").message).toContain("(ControllerResizeError: too large)");
    await simulation.lives({ storage: { size: "20Gi" } });
    expect(request()).toBe("20Gi");
  });

  test("names FileSystemResizePending, and holds up neither a restart nor a defragmentation", async () => {
    await healthyCluster(simulation, RIGID);
    await simulation.lives({ storage: { size: "1Gi" } });
    setClaimCondition("FileSystemResizePending", "");
    await simulation.lives({ server: { snapshotCount: 500 } });
    expect([simulation.nature.everPods, notes("RolloutCompleted").length]).toEqual([2, 1]);
    simulation.members.space.store(120 * MEBIBYTE);
    simulation.members.space.store(10 * MEBIBYTE);
    await simulation.after(TEN_MINUTES_IN_DAYS);
    expect(condition("Degraded").message).toContain("256Mi of 1Gi (FileSystemResizePending)");
    expect(simulation.members.space.defragmented).toHaveLength(1);
  });

  test("is taken back by removing autoGrow, if that began it", async () => {
    await healthyCluster(simulation, { ...RIGID, storage: { ...RIGID.storage, autoGrow: { limit: "1Gi" } } });
    simulation.members.space.store(110 * MEBIBYTE);
    await simulation.after(0.001);
    expect([request(), condition("Ready").status]).toEqual(["384Mi", "False"]);
    await simulation.lives({ storage: { autoGrow: null } });
    expect([status().autoGrowSize, isWell(simulation)]).toEqual(["256Mi", true]);
  });
});

test("a volume that is larger than requested shows its capacity, and needs no expansion up to it", async () => {
  simulation.nature.smallestVolume = "1Gi";
  await healthyCluster(simulation, RIGID);
  await simulation.lives({ storage: { size: "1Gi" } });
  expect([status().volumeSize, request(), isWell(simulation)]).toEqual(["1Gi", "256Mi", true]);
});

test("a first claim that never binds is named, has no size, and degrades the cluster after five minutes", async () => {
  simulation.objects.create("clusters", etcdCluster({ ...RIGID, storage: { storageClassName: BAD_CLASS } }));
  await simulation.lives();
  const told = "PVC data-x-0 of StorageClass missing is Pending (ProvisioningFailed";
  expect([status().volumeSize, condition("Degraded").status]).toEqual([undefined, "False"]);
  expect(condition("Ready").message).toContain(told);
  await simulation.after(TEN_MINUTES_IN_DAYS);
  expect(attention()).toEqual([expect.stringContaining(told)]);
});

describe("a crash loop", () => {
  const CRASH = "CrashLoopBackOff, exit code 1: cannot open the data directory";

  test("of a new cluster's only pod degrades it and needs attention", async () => {
    simulation.objects.create("clusters", etcdCluster({ ...RIGID, image: { repository: CRASHING_IMAGE } }));
    await simulation.lives();
    expect([stateOf("Degraded"), attention()]).toEqual(["True MemberUnhealthy", [expect.stringContaining(CRASH)]]);
    const lastState = { terminated: { exitCode: 1 } };
    simulation.objects.setStatus("pods", "x-0", { containerStatuses: [{ state: { running: {} }, lastState }] });
    await simulation.lives();
    expect(stateOf("Degraded")).toBe("True MemberUnhealthy");
  });

  test("of a pod that is not a member yet degrades the cluster too", async () => {
    await healthyCluster(simulation, RIGID);
    simulation.beforeTurn = () => {
      const claim = simulation.objects.find("claims", "data-x-1");
      if (claim) simulation.nature.crashing.add(claim.metadata.uid);
    };
    await simulation.lives({ replicas: 2 });
    expect([stateOf("Available"), attention()[0]]).toEqual(["True ClusterAvailable", expect.stringContaining(CRASH)]);
  });
});

test("neither a lost quorum nor hibernation adds a member, and neither has a leader", async () => {
  await healthyCluster(simulation);
  const added = notes("MemberAdded");
  expect(added).toHaveLength(3);
  simulation.lostLife = incarnationOf(simulation.cluster());
  simulation.disturb = () => {};
  for (const name of ["x-0", "x-1"]) {
    simulation.nature.crashing.add(simulation.objects.get("claims", `data-${name}`).metadata.uid);
    simulation.objects.delete("pods", name);
  }
  await simulation.lives();
  expect([stateOf("QuorumHealthy"), status().leader]).toEqual(["False QuorumLost", ""]);
  simulation.nature.crashing.clear();
  await simulation.untilAtRest("it is well", () => isWell(simulation));
  await simulation.lives({ replicas: 0 });
  expect(status().leader).toBe("");
  await simulation.lives({ replicas: 3 });
  const counts = simulation.objects.list("events").filter(({ reason, series }) => reason === "MemberAdded" && series);
  expect([isWell(simulation), notes("MemberAdded"), counts, notes("MemberRemoved")]).toEqual([true, added, [], []]);
});

test("a restore that an alarm holds up names the alarm and its runbook, and completes without it", async () => {
  await healthyCluster(simulation, { ...RIGID, maintenance: { defragment: "Disabled" } });
  simulation.objects.create("backups", etcdBackup());
  await simulation.lives();
  simulation.members.space.raise(AlarmType.NOSPACE);
  const { name } = simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true })).metadata;
  const restore = () => simulation.objects.get("restores", name);
  await simulation.untilAtRest("the members have joined", () => restore().status?.phase === "Joining");
  expect(findCondition(restore().status.conditions, "Complete").reason).toBe("NoSpace");
  expect(restoreProgress(restore()).message).toMatch(/NOSPACE.*docs\/runbooks\/no-space\.md/);
  simulation.members.space.alarms = [];
  await simulation.untilAtRest("it has completed", () => restore().status.phase === "Completed");
});

test("an EtcdUser whose Secret is refused says so, and becomes ready when it is accepted", async () => {
  await healthyCluster(simulation, { replicas: 1, tls: { mode: "Required" } });
  const refusal = new KubeError({ kind: "Forbidden" }, "create secrets: exceeded quota", { status: 403 });
  simulation.kube.refuse = ({ kind }) => (kind === "Secret" ? refusal : undefined);
  const { name } = simulation.objects.create("users", etcdUser()).metadata;
  const ready = () => findCondition(simulation.objects.get("users", name).status?.conditions, "Ready");
  await simulation.lives();
  expect(ready()).toMatchObject({ reason: "SecretRefused", message: expect.stringContaining("exceeded quota") });
  simulation.kube.refuse = () => undefined;
  await simulation.untilAtRest("it is ready", () => ready().status === "True");
});
