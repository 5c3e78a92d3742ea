import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdBackup, etcdRestore, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { CRASHING_IMAGE, NON_EXPANDING_CLASS } from "./simulated-environment.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";

const MEBIBYTE = 2 ** 20;
const SPEC = {
  replicas: 1,
  storage: { size: "1Gi" },
  resources: { limits: { memory: "512Mi", cpu: "300m" } },
  ...PLAIN,
};

let simulation: Simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const condition = (type: string) => findCondition(simulation.cluster().status.conditions, type);
const quotasMib = () => [...simulation.members.processes.values()].map(({ quotaBytes }) => quotaBytes / MEBIBYTE);
const template = () => structuredClone(simulation.objects.get("statefulSets", "x").spec.template);
const memoryLimit = () => template().spec.containers[0].resources.limits.memory;
const waitUntilHealthy = () => simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));

function expectBlocked(reason: string, message: string, podsCreated = 1): void {
  expect(condition("Ready")).toMatchObject({ reason, message: expect.stringContaining(message) });
  expect([simulation.environment.podsCreated, condition("Available").status]).toEqual([podsCreated, "True"]);
}

describe("limits that do not fit the data or the volumes", () => {
  test("a quota below the data size is not applied to the template or to any pod until the data fits", async () => {
    await createHealthyCluster(simulation, SPEC);
    simulation.members.space.store(50 * MEBIBYTE);
    const before = template();
    await simulation.settle({ server: { quotaBackendBytes: "16Mi" }, storage: { renewal: "Automatic" } });
    expectBlocked("RolloutBlocked", "312% of the new quota of 16Mi");
    expect(template()).toEqual(before);
    simulation.members.space.store(10 * MEBIBYTE);
    simulation.beforeReconcile = () =>
      expect(simulation.environment.podsCreated).toBeLessThan(simulation.members.space.defragmented.length + 2);
    await waitUntilHealthy();
    expect([quotasMib(), simulation.members.space.defragmented.length]).toEqual([[16], 1]);
  });

  test("a quota above half the volume size waits for the volume's expansion", async () => {
    await createHealthyCluster(simulation, {
      ...SPEC,
      storage: { size: "256Mi", storageClassName: NON_EXPANDING_CLASS },
    });
    const before = template();
    await simulation.settle({ storage: { size: "20Ti" }, server: { quotaBackendBytes: "4Gi" } });
    expectBlocked("ExpandingVolumes", "the quota of 4Gi waits");
    expect(template()).toEqual(before);
    simulation.objects.setStatus("claims", "data-x-0", { capacity: { storage: "20Ti" } });
    await waitUntilHealthy();
    expect(quotasMib()).toEqual([4096]);
  });

  test("a memory limit that the key index exceeds is not rolled out", async () => {
    await createHealthyCluster(simulation, SPEC);
    simulation.members.space.indexBytes = 70 * MEBIBYTE;
    await simulation.settle({ resources: { limits: { memory: "256Mi" } } });
    expectBlocked("RolloutBlocked", "has 70Mi, and the new memory limit allows 64Mi");
    await simulation.settle({ resources: { limits: { memory: "300Mi" } } });
    expect([simulation.environment.podsCreated, isClusterHealthy(simulation)]).toEqual([2, true]);
  });

  test("I/O threads that leave too little memory for the key index are not rolled out", async () => {
    await createHealthyCluster(simulation, SPEC);
    simulation.members.space.indexBytes = 160 * MEBIBYTE;
    await simulation.settle({ server: { ioThreads: 2 } });
    expectBlocked("RolloutBlocked", "has 160Mi, and the new memory limit allows 155Mi");
    await simulation.settle({ resources: { limits: { memory: "562Mi" } } });
    expect([simulation.environment.podsCreated, isClusterHealthy(simulation)]).toEqual([2, true]);
  });
});

describe("lower limits while the members' sizes are unknown", () => {
  const LOWER_LIMITS = { server: { quotaBackendBytes: "16Mi" }, resources: { limits: { memory: "256Mi" } } };

  async function createBlockedCluster(): Promise<void> {
    await createHealthyCluster(simulation, SPEC);
    simulation.members.space.store(50 * MEBIBYTE);
    simulation.members.space.indexBytes = 70 * MEBIBYTE;
    await simulation.settle(LOWER_LIMITS);
    simulation.disturb = () => {};
    simulation.eventsPerReconcile = 1;
  }

  test("an evicted pod returns with the old limits", async () => {
    await createBlockedCluster();
    simulation.objects.delete("pods", "x-0");
    await simulation.settle();
    expect([quotasMib(), memoryLimit()]).toEqual([[512], "512Mi"]);
    expectBlocked("RolloutBlocked", "key index", 2);
  });

  test("an in-place restore keeps the old limits", async () => {
    await createBlockedCluster();
    simulation.objects.create("backups", etcdBackup());
    simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true }));
    await simulation.settle();
    const { phase } = simulation.objects.get("restores", "r").status;
    expect([phase, quotasMib(), memoryLimit()]).toEqual(["Completed", [512], "512Mi"]);
  });

  test("a new image still repairs the cluster, and the new limits follow if the data fits", async () => {
    await createHealthyCluster(simulation, SPEC);
    await simulation.settle({ image: { repository: CRASHING_IMAGE } });
    expect(condition("Available").status).toBe("False");
    await simulation.settle({ ...LOWER_LIMITS, image: { repository: null } });
    expect([isClusterHealthy(simulation), quotasMib(), memoryLimit()]).toEqual([true, [16], "256Mi"]);
  });

  test("a pod that is unschedulable for lack of memory gets the lower limit", async () => {
    await createHealthyCluster(simulation, SPEC);
    await simulation.settle({ image: { repository: CRASHING_IMAGE } });
    const message = "0/1 nodes are available: 1 Insufficient memory";
    const conditions = [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message }];
    simulation.beforeReconcile = () => {
      if (memoryLimit() === "512Mi")
        simulation.objects.setStatus("pods", "x-0", { conditions, containerStatuses: null });
    };
    await simulation.settle(LOWER_LIMITS);
    expect(memoryLimit()).toBe("256Mi");
  });

  test("a lower memory limit that is already in the template is still checked against the running members' key index", async () => {
    await createHealthyCluster(simulation, SPEC);
    simulation.beforeReconcile = () => {
      if (memoryLimit() === "256Mi") simulation.members.space.indexBytes = 70 * MEBIBYTE;
    };
    await simulation.settle({ resources: LOWER_LIMITS.resources });
    expectBlocked("RolloutBlocked", "key index");
  });
});

const LIMIT_RANGE_MESSAGE = "maximum memory usage per Container is 400Mi, but limit is 512Mi";
const quotaExceededMessage = (requested: string, used: string, limited: string) =>
  `exceeded quota: q, requested: ${requested}, used: ${used}, limited: ${limited}`;

function refuseDryRun(refusedKind: string, message: string | undefined, status = 403): void {
  const fault = status === 403 ? { kind: "Forbidden" } : { kind: "Unavailable", isSent: true };
  simulation.kube.refuse = ({ verb, kind }) =>
    verb === "dry-run" && kind === refusedKind && message ? new KubeError(fault, message, { status }) : undefined;
}

describe("the dry run that precedes the replacement of a pod or claim", () => {
  test.each([
    ["a LimitRange", LIMIT_RANGE_MESSAGE, 403],
    ["a webhook that is down", "failed calling webhook", 500],
    [
      "a quota that is too small for a larger pod",
      quotaExceededMessage("limits.memory=1Gi", "limits.memory=512Mi", "limits.memory=600Mi"),
      403,
    ],
    ["a quota that is already exceeded", quotaExceededMessage("pods=1", "pods=3", "pods=2"), 403],
  ])("%s blocks a rollout until the rejection stops", async (_label, message, status) => {
    await createHealthyCluster(simulation, SPEC);
    refuseDryRun("Pod", message, status);
    await simulation.settle({ server: { snapshotCount: 500 } });
    expectBlocked("RolloutBlocked", `would reject the new pod x-0 (${message})`);
    expect(simulation.objects.list("events").map(({ reason }) => reason)).not.toContain("RolloutStarted");
    refuseDryRun("Pod", undefined);
    await waitUntilHealthy();
    expect(simulation.environment.podsCreated).toBe(2);
  });

  test.each([
    [
      "a quota that is exactly full",
      quotaExceededMessage("limits.cpu=300m,pods=1", "limits.cpu=700m,pods=3", "limits.cpu=700m,pods=3"),
    ],
    ["a Role that does not allow the dry run", 'User "operator" cannot create resource "pods" in API group ""'],
  ])("%s does not block a rollout", async (_label, message) => {
    await createHealthyCluster(simulation, SPEC);
    refuseDryRun("Pod", message);
    await simulation.settle({ server: { snapshotCount: 500 } });
    expect([simulation.environment.podsCreated, isClusterHealthy(simulation)]).toEqual([2, true]);
  });

  test.each([
    new KubeError({ kind: "Invalid", causes: [] }, 'admission webhook "w" does not support dry run', { status: 400 }),
    new KubeError({ kind: "Timeout" }, "the API server did not respond for 12 s"),
  ])("an error that is unrelated to the pod does not block a rollout: $message", async (error) => {
    await createHealthyCluster(simulation, SPEC);
    simulation.kube.refuse = ({ verb }) => (verb === "dry-run" ? error : undefined);
    await simulation.settle({ server: { snapshotCount: 500 } });
    expect([simulation.environment.podsCreated, isClusterHealthy(simulation)]).toEqual([2, true]);
  });

  test("no member is removed to get a new volume while its new pod or claim would be rejected", async () => {
    await createHealthyCluster(simulation, { ...SPEC, replicas: 3 });
    const [raft] = simulation.members.rafts.values();
    refuseDryRun("Pod", LIMIT_RANGE_MESSAGE);
    simulation.objects.patch("claims", "data-x-1", { metadata: { annotations: { "kvorum.io/renew": "true" } } });
    await simulation.settle();
    expectBlocked("RenewalBlocked", LIMIT_RANGE_MESSAGE, 3);
    refuseDryRun("PersistentVolumeClaim", "minimum storage usage per PersistentVolumeClaim is 2Gi");
    await simulation.settle();
    expectBlocked("RenewalBlocked", "would reject the new PVC data-x-1", 3);
    expect(raft.voters).toHaveLength(3);
    refuseDryRun(
      "PersistentVolumeClaim",
      quotaExceededMessage("requests.storage=1Gi", "requests.storage=3Gi", "requests.storage=3Gi"),
    );
    await waitUntilHealthy();
    expect(raft.membersCreated).toBe(4);
  });

  test("no pod stops for an in-place restore while the first new pod would be rejected", async () => {
    await createHealthyCluster(simulation, SPEC);
    simulation.objects.create("backups", etcdBackup());
    refuseDryRun("Pod", LIMIT_RANGE_MESSAGE);
    simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true }));
    await simulation.settle();
    expectBlocked("RolloutBlocked", LIMIT_RANGE_MESSAGE);
    refuseDryRun("Pod", undefined);
    await simulation.runUntil(
      "it is restored",
      () => simulation.objects.get("restores", "r").status.phase === "Completed",
    );
  });
});
