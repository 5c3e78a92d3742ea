import { afterEach, beforeEach, expect, test } from "vitest";
import { secretText } from "#/operator/certificates/secret-data.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster, isClusterHealthy, loseQuorum } from "./scenarios.ts";
import { addStandby, createFirstSite } from "./two-sites.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const connectionData = (): unknown => simulation.objects.find("configMaps", "x-connection")?.["data"];

/** Returns the client URLs of the pods whose names begin as `prefix` ends. */
function urls(prefix: `${string}://${string}`, ...ordinals: number[]): string {
  return ordinals.map((ordinal) => `${prefix}-${String(ordinal)}.${prefix.at(-1)!}-peers.ns.svc:2379`).join();
}

/** Returns the members' URLs in the ConfigMap and in the Secret. */
function memberEndpoints(name = "x"): unknown[] {
  const data = simulation.objects.get("configMaps", `${name}-connection`)["data"] as Record<string, string>;
  return [data["member-endpoints"], secretText(simulation.readSecret(`${name}-connection`), "member-endpoints")];
}

const both = (text: string): string[] => [text, text];
const TLS = { replicas: 3, storage: { size: "1Gi" }, tls: { mode: "Required" } } as const;

test("the connection ConfigMap has a plaintext endpoint at first, and an HTTPS endpoint and the CA once TLS is required", async () => {
  await createHealthyCluster(simulation);
  const location = { address: "x-client.ns.svc:2379", host: "x-client.ns.svc", port: "2379" };
  expect(connectionData()).toEqual({
    ...location,
    endpoints: "http://x-client.ns.svc:2379",
    "member-endpoints": urls("http://x", 0, 1, 2),
  });
  simulation.objects.patch("clusters", "x", { spec: { tls: { mode: "Required" } } });
  await simulation.runUntil("the simulation settles", () => true);
  const secret = simulation.objects.get("secrets", "x-connection")["data"] as Readonly<Record<string, string>>;
  expect(connectionData()).toEqual({
    ...location,
    endpoints: "https://x-client.ns.svc:2379",
    "member-endpoints": urls("https://x", 0, 1, 2),
    "ca.crt": secretText(secret, "ca.crt"),
  });
});

test("a member's URL is published once it is a voter, and until it has left", async () => {
  await createHealthyCluster(simulation, { ...TLS, replicas: 1 });
  simulation.eventsPerReconcile = 1;
  simulation.beforeReconcile = () => {
    const { voters = 0, learners = 0, observedGeneration } = simulation.cluster().status ?? {};
    const published = String(memberEndpoints()[0]).split(",").length;
    if (learners > 0) expect(published).toBeLessThanOrEqual(voters);
    if (observedGeneration === 3) expect(published).toBeGreaterThanOrEqual(voters);
  };
  for (const ordinals of [[0, 1, 2], [0]]) {
    simulation.objects.patch("clusters", "x", { spec: { replicas: ordinals.length } });
    await simulation.runUntil("the cluster is scaled", () => isClusterHealthy(simulation));
    expect(memberEndpoints()).toEqual(both(urls("https://x", ...ordinals)));
  }
});

test("the members' URLs stay while the quorum is lost", async () => {
  await createHealthyCluster(simulation, TLS);
  await loseQuorum(simulation);
  expect(memberEndpoints()).toEqual(both(urls("https://x", 0, 1, 2)));
});

test("objects that lack the members' URLs get them, and keep their other values and the pods", async () => {
  await createHealthyCluster(simulation, TLS);
  const state = (): unknown[] => [
    connectionData(),
    simulation.readSecret("x-connection"),
    ...[0, 1, 2].map((ordinal) => simulation.objects.get("pods", `x-${String(ordinal)}`).metadata.uid),
  ];
  const before = structuredClone(state());
  for (const kind of ["configMaps", "secrets"] as const)
    simulation.objects.patch(kind, "x-connection", { data: { "member-endpoints": null } });
  expect(state()).not.toEqual(before);
  await simulation.settle();
  expect(state()).toEqual(before);
});

test("a primary and its standby each publish their own members", async () => {
  await createFirstSite(simulation, { replicas: 1 });
  await addStandby(simulation, { replicas: 1 });
  simulation.objects.patch("clusters", "y", { spec: { replicas: 2 } });
  await simulation.runUntil("the standby is scaled", () => isClusterHealthy(simulation, "y"));
  expect([memberEndpoints("x"), memberEndpoints("y")]).toEqual([
    both(urls("https://x", 0)),
    both(urls("https://y", 0, 1)),
  ]);
});
