import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KubeError } from "../../../../operator/kube/kube-error.ts";
import type { Condition } from "../../../../operator/types/condition.ts";
import { ANNOTATIONS, LABELS } from "../../../../operator/types/names.ts";
import { etcdBackup } from "../../../support/operator-objects.ts";
import { collectEvents } from "./other-tools.ts";
import { Simulation } from "./simulation.ts";
import { healthyCluster, isWell, SITUATIONS } from "./situations.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const untilWell = () => simulation.untilAtRest("the cluster is well", () => isWell(simulation));

const restartedAt = (time: string) => ({
  spec: { template: { metadata: { annotations: { [ANNOTATIONS.restartedAt]: time } } } },
});

describe("kubectl rollout restart", () => {
  test("restarts each member once, the leader last", async () => {
    await healthyCluster(simulation);
    simulation.objects.patch("statefulSets", "x", restartedAt("2026-11-01T11:00:00Z"));
    await untilWell();
    const restarts = simulation.story.filter((line) => line.startsWith("deleted Pod"));
    expect(restarts).toEqual(["deleted Pod x-1", "deleted Pod x-2", "deleted Pod x-0"]);
    expect(simulation.objects.get("statefulSets", "x")["spec"]).toMatchObject({ updateStrategy: { type: "OnDelete" } });
  });

  test("from before the upgrade restarts nothing, and a later one does", async () => {
    await healthyCluster(simulation);
    const metadata = { annotations: { [ANNOTATIONS.restartBaseline]: null } };
    simulation.objects.patch("statefulSets", "x", { metadata, ...restartedAt("2026-10-01T00:00:00Z") });
    await simulation.upgrade(simulation.platform.image);
    await untilWell();
    expect(simulation.nature.everPods).toBe(3);
    simulation.objects.patch("statefulSets", "x", restartedAt("2026-11-01T11:00:00Z"));
    await untilWell();
    expect(simulation.nature.everPods).toBe(6);
  });
});

function selected(): readonly string[] {
  const { selector } = simulation.objects.get("services", "x-client")["spec"] as { selector: Record<string, string> };
  return simulation.objects
    .list("pods")
    .filter(({ metadata }) => Object.entries(selector).every(([key, value]) => metadata.labels?.[key] === value))
    .map(({ metadata }) => metadata.name);
}

describe("the client Service", () => {
  test.each([false, true])(
    "drops a member seconds before it is removed (pods from before the label: %s)",
    async (isOld) => {
      await healthyCluster(simulation);
      const [raft] = simulation.members.rafts.values();
      for (const name of isOld ? selected() : [])
        simulation.objects.patch("pods", name, { metadata: { labels: { [LABELS.serving]: null } } });
      await untilWell();
      const seen: string[] = [];
      simulation.disturb = () => seen.push(`${String(raft?.voters.length)} voters, ${selected().join()}`);
      await simulation.lives({ replicas: 2 });
      await untilWell();
      expect([...new Set(seen)]).toEqual(["3 voters, x-0,x-1,x-2", "3 voters, x-0,x-1", "2 voters, x-0,x-1"]);
      expect(seen.filter((state) => state === "3 voters, x-0,x-1").length).toBeGreaterThanOrEqual(3);
    },
  );

  test("takes a member back if the scale-down is reverted in time", async () => {
    await healthyCluster(simulation);
    simulation.disturb = () => {
      if (selected().length === 2) simulation.objects.patch("clusters", "x", { spec: { replicas: 3 } });
    };
    await simulation.lives({ replicas: 2 });
    expect([selected(), simulation.nature.everPods]).toEqual([["x-0", "x-1", "x-2"], 3]);
  });
});

test.each(SITUATIONS.filter(({ name }) => /in place|rebuilt|schedule|user/.test(name)))(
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
  await healthyCluster(simulation);
  const events = collectEvents(simulation);
  const quota = new KubeError({ kind: "Forbidden" }, "exceeded quota", { status: 403 });
  simulation.kube.refuse = ({ kind }) => (kind === "Job" ? quota : undefined);
  simulation.objects.create("backups", etcdBackup());
  await simulation.lives();
  expect(events.filter((event) => event.startsWith("ActionNeeded"))).toEqual([
    expect.stringContaining("exceeded quota"),
  ]);
});
