import { expect, test } from "vitest";
import { externalAddresses } from "#/operator/resources/network/external-addresses.ts";

const ports = [{ port: 2379, nodePort: 31_234 }];
const pods = ["192.0.2.2", "192.0.2.1", "192.0.2.2", "", undefined].map((hostIP) => ({
  status: { ...(hostIP !== undefined && { hostIP }) },
}));

test("a LoadBalancer Service yields its host names and IP addresses once it has any", () => {
  const ingress = [{ hostname: "lb.example.com" }, { ip: "192.0.2.9" }];
  const spec = { type: "LoadBalancer", ports };
  expect(externalAddresses({ spec, status: { loadBalancer: { ingress } } }, pods)).toEqual([
    { host: "lb.example.com", port: 2379 },
    { host: "192.0.2.9", port: 2379 },
  ]);
  expect(externalAddresses({ spec, status: { loadBalancer: {} } }, pods)).toEqual([]);
});

test("a NodePort Service yields the address of each node that runs a member, without duplicates", () => {
  expect(externalAddresses({ spec: { type: "NodePort", ports } }, pods)).toEqual([
    { host: "192.0.2.1", port: 31_234 },
    { host: "192.0.2.2", port: 31_234 },
  ]);
});

test("a ClusterIP Service or a missing Service yields no external address", () => {
  expect(externalAddresses({ spec: { type: "ClusterIP", ports } }, pods)).toEqual([]);
  expect(externalAddresses(undefined, pods)).toEqual([]);
});
