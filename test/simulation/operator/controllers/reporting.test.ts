import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KubeError } from "#/operator/kube/kube-error.ts";
import type { Condition } from "#/operator/types/condition.ts";
import { ANNOTATIONS, LABELS } from "#/operator/types/names.ts";
import { etcdBackup } from "#/test/support/operator/operator-objects.ts";
import { collectEvents } from "./other-tools.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster, isClusterHealthy, SCENARIOS } from "./scenarios.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const waitUntilHealthy = () => simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));

const restartedAt = (time: string) => ({
  spec: { template: { metadata: { annotations: { [ANNOTATIONS.restartedAt]: time } } } },
});

describe("kubectl rollout restart", () => {
  test("a rollout restart restarts each member once, and the leader last", async () => {
    await createHealthyCluster(simulation);
    simulation.objects.patch("statefulSets", "x", restartedAt("2026-11-01T11:00:00Z"));
    await waitUntilHealthy();
    const restarts = simulation.trace.filter((line) => line.startsWith("deleted Pod"));
    expect(restarts).toEqual(["deleted Pod x-1", "deleted Pod x-2", "deleted Pod x-0"]);
    expect(simulation.objects.get("statefulSets", "x")["spec"]).toMatchObject({ updateStrategy: { type: "OnDelete" } });
  });
});

function selectedPods(): readonly string[] {
  const { selector } = simulation.objects.get("services", "x-client")["spec"] as { selector: Record<string, string> };
  return simulation.objects
    .list("pods")
    .filter(({ metadata }) => Object.entries(selector).every(([key, value]) => metadata.labels?.[key] === value))
    .map(({ metadata }) => metadata.name);
}

describe("the client Service", () => {
  test.each([false, true])(
    "the Service stops selecting a member seconds before the member is removed (pods predate the serving label: %s)",
    async (podsPredateLabel) => {
      await createHealthyCluster(simulation);
      const [raft] = simulation.members.rafts.values();
      for (const name of podsPredateLabel ? selectedPods() : [])
        simulation.objects.patch("pods", name, { metadata: { labels: { [LABELS.serving]: null } } });
      await waitUntilHealthy();
      const states: string[] = [];
      simulation.disturb = () => states.push(`${String(raft?.voters.length)} voters, ${selectedPods().join()}`);
      await simulation.settle({ replicas: 2 });
      await waitUntilHealthy();
      expect([...new Set(states)]).toEqual(["3 voters, x-0,x-1,x-2", "3 voters, x-0,x-1", "2 voters, x-0,x-1"]);
      expect(states.filter((state) => state === "3 voters, x-0,x-1").length).toBeGreaterThanOrEqual(3);
    },
  );

  test("the Service selects a member again if the scale-down is reverted in time", async () => {
    await createHealthyCluster(simulation);
    simulation.disturb = () => {
      if (selectedPods().length === 2) simulation.objects.patch("clusters", "x", { spec: { replicas: 3 } });
    };
    await simulation.settle({ replicas: 2 });
    expect([selectedPods(), simulation.environment.podsCreated]).toEqual([["x-0", "x-1", "x-2"], 3]);
  });
});

test.each(SCENARIOS.filter(({ name }) => /in place|rebuilt|schedule|user/.test(name)))(
  "$name: each change of a condition has an event",
  async ({ prepare, run }) => {
    const events = collectEvents(simulation);
    const changes = new Set<string>();
    simulation.kube.store.onChange(({ object }) => {
      if (!object.kind.startsWith("Etcd")) return;
      const { conditions = [] } = (object["status"] ?? {}) as { readonly conditions?: readonly Condition[] };
      for (const { type, status, reason } of conditions) changes.add(`${type}=${status} (${reason})`);
    });
    await prepare(simulation);
    await run(simulation);
    expect(changes.size).toBeGreaterThan(10);
    expect([...changes].filter((change) => !events.some((event) => event.includes(change)))).toEqual([]);
  },
);

test("a backup whose Job is refused gets a warning", async () => {
  await createHealthyCluster(simulation);
  const events = collectEvents(simulation);
  const quota = new KubeError({ kind: "Forbidden" }, "exceeded quota", { status: 403 });
  simulation.kube.refuse = ({ kind }) => (kind === "Job" ? quota : undefined);
  simulation.objects.create("backups", etcdBackup());
  await simulation.settle();
  expect(events.filter((event) => event.startsWith("ActionNeeded"))).toEqual([
    expect.stringContaining("exceeded quota"),
  ]);
});
