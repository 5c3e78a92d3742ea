import { expect, test } from "vitest";
import { clientService } from "#/operator/resources/network/client-service.ts";
import { headlessService } from "#/operator/resources/network/headless-service.ts";
import { serviceAccount } from "#/operator/resources/workload/service-account.ts";
import { memberSelector } from "#/operator/types/names.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

test("members find each other by name before they are ready", () => {
  const { metadata, spec } = headlessService(etcdCluster());
  expect(metadata.name).toBe("x-peers");
  expect(spec).toMatchObject({ clusterIP: "None", publishNotReadyAddresses: true, selector: memberSelector("x") });
  expect(spec.ports.map(({ name, port }) => `${name} ${String(port)}`)).toEqual(["client 2379", "peer 2380"]);
});

test("the client Service selects only ready members, and exposes only the client port", () => {
  const { metadata, spec } = clientService(etcdCluster());
  expect(metadata.name).toBe("x-client");
  expect(spec).not.toHaveProperty("publishNotReadyAddresses");
  expect(spec).not.toHaveProperty("clusterIP");
  expect(spec.selector).toEqual(memberSelector("x"));
  expect(spec.ports.map(({ port }) => port)).toEqual([2379]);
});

test("the client Service has the settings from the spec, and leaves other fields unset", () => {
  const { metadata, spec } = clientService(
    etcdCluster({
      service: {
        type: "LoadBalancer",
        annotations: { "external-dns.alpha.kubernetes.io/hostname": "etcd.example.com" },
        labels: { advertise: "bgp", "kvorum.io/cluster": "another" },
        externalTrafficPolicy: "Local",
        loadBalancerSourceRanges: ["192.0.2.0/24"],
      },
    }),
  );
  expect(metadata.annotations).toEqual({ "external-dns.alpha.kubernetes.io/hostname": "etcd.example.com" });
  expect(metadata.labels).toMatchObject({ advertise: "bgp", "kvorum.io/cluster": "x" });
  expect(spec).toEqual({
    type: "LoadBalancer",
    selector: memberSelector("x"),
    ports: [{ name: "client", port: 2379, targetPort: "client", protocol: "TCP" }],
    externalTrafficPolicy: "Local",
    loadBalancerSourceRanges: ["192.0.2.0/24"],
  });
  const fixed = clientService(etcdCluster({ service: { type: "NodePort", nodePort: 32_379 } }));
  expect(fixed.spec.ports[0]?.nodePort).toBe(32_379);
});

test("members get no token for the API server", () => {
  expect(serviceAccount(etcdCluster(), "x-kvorum")).toMatchObject({
    metadata: { name: "x-kvorum" },
    automountServiceAccountToken: false,
  });
});
