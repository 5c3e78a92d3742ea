import { afterEach, beforeEach, expect, test } from "vitest";
import { secretText } from "../../../../operator/certificates/secret-data.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const connectionData = (): unknown => simulation.objects.find("configMaps", "x-connection")?.["data"];

test("the connection ConfigMap has a plaintext endpoint at first, and an HTTPS endpoint and the CA once TLS is required", async () => {
  await createHealthyCluster(simulation);
  const location = { address: "x-client.ns.svc:2379", host: "x-client.ns.svc", port: "2379" };
  expect(connectionData()).toEqual({ ...location, endpoints: "http://x-client.ns.svc:2379" });
  simulation.objects.patch("clusters", "x", { spec: { tls: { mode: "Required" } } });
  await simulation.runUntil("the simulation settles", () => true);
  const secret = simulation.objects.get("secrets", "x-connection")["data"] as Readonly<Record<string, string>>;
  expect(connectionData()).toEqual({
    ...location,
    endpoints: "https://x-client.ns.svc:2379",
    "ca.crt": secretText(secret, "ca.crt"),
  });
});
