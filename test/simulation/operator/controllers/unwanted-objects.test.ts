import { afterEach, beforeEach, expect, test } from "vitest";
import { Simulation } from "./simulation.ts";
import { healthyCluster } from "./situations.ts";

const HELD = { metadata: { finalizers: ["example.com/keep"] } };
const SPARE = "x-kvorum-member-2";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await healthyCluster(simulation, { replicas: 3, storage: { size: "1Gi" }, tls: { mode: "Required" } });
});
afterEach(() => simulation.stop());

test.each([
  ["secrets", SPARE, { replicas: 2 }],
  ["networkPolicies", "x-kvorum", { access: { networkPolicy: "None" } }],
  ["disruptionBudgets", "x-kvorum", { disruption: { podDisruptionBudget: "None" } }],
] as const)("one of the %s that somebody's finalizer keeps holds nothing up", async (kind, name, spec) => {
  simulation.objects.patch(kind, name, HELD);
  await simulation.lives(spec);
  expect(simulation.objects.get(kind, name).metadata.deletionTimestamp).toBeDefined();
  simulation.objects.delete("services", "x-client");
  await simulation.lives({ tls: { mode: "Optional" } });
  expect(simulation.objects.find("services", "x-client")).toBeDefined();
  expect(simulation.cluster().status?.tls?.mode).toBe("Optional");
});
