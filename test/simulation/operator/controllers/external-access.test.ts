import { afterEach, beforeEach, expect, test } from "vitest";
import { secretCertificate } from "#/operator/certificates/secret-data.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation);
});
afterEach(() => simulation.stop());

const subjectAltNames = (): string =>
  secretCertificate(simulation.objects.get("secrets", "x-kvorum-member-2")["data"] as never)?.subjectAltName ?? "";
const externalEndpoint = (): string | undefined => simulation.cluster().status?.endpoints?.external;
const podUids = (): readonly string[] => simulation.objects.list("pods").map(({ metadata }) => metadata.uid);

test("adds the load balancer's host name to the members' certificate once it is assigned, without a pod restart", async () => {
  await simulation.settle({ tls: { mode: "Required" }, service: { type: "LoadBalancer" } });
  const before = podUids();
  expect(externalEndpoint()).toBeUndefined();
  simulation.objects.setStatus("services", "x-client", { loadBalancer: { ingress: [{ hostname: "lb.example.com" }] } });
  await simulation.settle({});
  expect(externalEndpoint()).toBe("https://lb.example.com:2379");
  expect(subjectAltNames()).toContain("DNS:lb.example.com");
  expect(podUids()).toEqual(before);
});

test("keeps the fields that a cloud provider adds to the Service, and restores a removed annotation", async () => {
  await simulation.settle({ service: { type: "NodePort", annotations: { team: "a" } } });
  const [port] = (simulation.objects.get("services", "x-client")["spec"] as { ports: readonly object[] }).ports;
  simulation.objects.patch("services", "x-client", {
    metadata: { annotations: { team: null, "cloud.example.com/id": "7" } },
    spec: { ports: [{ ...port, nodePort: 31_234 }] },
  });
  for (const { metadata } of simulation.objects.list("pods"))
    simulation.objects.setStatus("pods", metadata.name, { hostIP: "192.0.2.1" });
  await simulation.settle({});
  const { metadata, spec } = simulation.objects.get("services", "x-client");
  expect(metadata["annotations"]).toEqual({ team: "a", "cloud.example.com/id": "7" });
  expect(spec).toMatchObject({ type: "NodePort" });
  expect(externalEndpoint()).toBe("http://192.0.2.1:31234");
});
