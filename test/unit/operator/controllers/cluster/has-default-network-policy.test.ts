import { expect, test } from "vitest";
import type { ControllerDependencies } from "../../../../../operator/controllers/controller-dependencies.ts";
import { hasDefaultNetworkPolicy } from "../../../../../operator/controllers/cluster/has-default-network-policy.ts";
import type { EtcdClusterStatus } from "../../../../../operator/types/cluster/etcd-cluster-status.ts";
import { etcdCluster } from "../../../../support/operator/operator-objects.ts";

/**
 * Dependencies whose cache holds no NetworkPolicy. A cluster is restricted if its members get a NetworkPolicy by
 * default.
 */
const WITHOUT_POLICY = {
  informers: { networkPolicies: { get: () => undefined } },
} as unknown as ControllerDependencies;

test.each<[string, EtcdClusterStatus, boolean]>([
  ["a new cluster is restricted", {}, true],
  ["a new cluster is restricted even if an earlier release has reconciled it", { observedGeneration: 1 }, true],
  ["a cluster that has data is not restricted", { clusterID: "c1" }, false],
  ["a cluster is not restricted while an in-place restore replaces its data", { life: "uid-of-x.r" }, false],
  [
    "a cluster that has data stays restricted if it was already restricted",
    { clusterID: "c1", restricted: true },
    true,
  ],
])("without a StatefulSet or a NetworkPolicy, %s", (_, status, expected) => {
  expect(hasDefaultNetworkPolicy(WITHOUT_POLICY, { ...etcdCluster(), status }, undefined)).toBe(expected);
});
