import { afterEach, beforeEach, expect, test } from "vitest";
import { allowsIngress } from "#/test/support/kubernetes/network-policy.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

const OUTSIDE_POD = { namespace: "other", labels: {} };
const OPEN_METRICS = { ingress: [{ ports: [{ port: 2381, protocol: "TCP" }] }] };

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation);
});
afterEach(() => simulation.stop());

const hasPolicy = (): boolean => simulation.objects.find("networkPolicies", "x-kvorum") !== undefined;
const isPortOpen = (port: number) =>
  allowsIngress(simulation.objects.get("networkPolicies", "x-kvorum") as never, OUTSIDE_POD, port);

/**
 * Removes `status.restricted`, which records that the cluster has a NetworkPolicy by default. The field is missing if
 * an older release wrote the status, or if the cluster predates the field.
 */
function clearRestrictedStatus(): void {
  simulation.objects.setStatus("clusters", "x", { restricted: null });
}

test("a new cluster has a policy, which is re-created if it is deleted", async () => {
  expect(hasPolicy()).toBe(true);
  simulation.objects.delete("networkPolicies", "x-kvorum");
  await simulation.settle({});
  expect(hasPolicy()).toBe(true);
});

test("keeps the policy if the stored status lacks the field restricted", async () => {
  clearRestrictedStatus();
  await simulation.settle({});
  expect(hasPolicy()).toBe(true);
  expect(simulation.cluster().status?.restricted).toBe(true);
});

test("an older cluster gets a policy when the spec lists clients, and keeps it when the list is removed", async () => {
  await simulation.settle({ access: { networkPolicy: "None" } });
  expect(hasPolicy()).toBe(false);
  clearRestrictedStatus();
  await simulation.settle({ access: null });
  expect(hasPolicy()).toBe(false);
  await simulation.settle({ access: { clients: [{ podSelector: {} }] } });
  expect(hasPolicy()).toBe(true);
  await simulation.settle({ access: null });
  expect(hasPolicy()).toBe(true);
});

test("closes a metrics port that was opened manually", async () => {
  simulation.objects.patch("networkPolicies", "x-kvorum", { spec: OPEN_METRICS });
  await simulation.settle();
  expect(isPortOpen(2381)).toBe(false);
});
