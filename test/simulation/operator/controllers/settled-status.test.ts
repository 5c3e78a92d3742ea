import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { isTrue } from "#/operator/types/condition.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";
import { RESOURCES } from "./stored-objects.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation, { replicas: 3, storage: { size: "1Gi" }, tls: { mode: "Required" } });
});
afterEach(() => simulation.stop());

/** Returns a live list of the values that `Ready` takes from now on, ignoring a status that is about an older spec. */
function recordReadyValues(): readonly boolean[] {
  const values: boolean[] = [];
  simulation.kube.store.onChange(({ resource, object }) => {
    if (resource !== RESOURCES.clusters) return;
    const { metadata, status } = object as unknown as EtcdCluster;
    const isReady = isTrue(status?.conditions, "Ready");
    if (status?.observedGeneration === metadata.generation && values.at(-1) !== isReady) values.push(isReady);
  });
  return values;
}

describe.each([0.25, 1, 20])("with %d environment events per reconcile", (eventRate) => {
  test.each([
    ["fewer members", { replicas: 1 }],
    ["more members", { replicas: 5 }],
    ["no members", { replicas: 0 }],
    ["optional TLS", { tls: { mode: "Optional" } }],
    ["no TLS", { tls: { mode: "Disabled" } }],
    ["authentication", { auth: { enabled: true } }],
  ])("a cluster stays Ready once it reports Ready after a change to %s", async (_, spec) => {
    simulation.eventsPerReconcile = eventRate;
    const values = recordReadyValues();
    await simulation.settle(spec);
    expect(values).toEqual([false, true]);
  });
});

test("logs the deletion of a Secret as a deletion", async () => {
  await simulation.settle({ replicas: 2 });
  expect(simulation.log.join("\n")).toContain("deleting Secret x-kvorum-member-2");
});

test("a new operator does not report Ready while it still has objects to change", async () => {
  await simulation.upgrade(simulation.platform.image);
  const values = recordReadyValues();
  await simulation.settle({ server: { snapshotCount: 20_000 } });
  expect(values).toEqual([false, true]);
});

test.each([
  [250, [true]],
  [400, [true, false, true]],
])(
  "a certificate renewal after %i days sets Ready to False only if the certificates have expired",
  async (days, expected) => {
    const before = simulation.readSecret("x-connection")["tls.crt"];
    const values = recordReadyValues();
    await simulation.advanceDays(days);
    expect(simulation.readSecret("x-connection")["tls.crt"]).not.toBe(before);
    expect(values).toEqual(expected);
  },
);

test("a member that loses its claim as hibernation starts keeps its Secret, and Ready does not flap", async () => {
  const before = simulation.readSecret("x-kvorum-member-2");
  simulation.eventsPerReconcile = 20;
  simulation.objects.delete("claims", "data-x-2");
  const values = recordReadyValues();
  await simulation.settle({ replicas: 0 });
  expect(values).toEqual([false, true]);
  expect(simulation.readSecret("x-kvorum-member-2")).toEqual(before);
});
