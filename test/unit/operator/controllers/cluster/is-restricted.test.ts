import { expect, test } from "vitest";
import type { ControllerDependencies } from "../../../../../operator/controllers/controller-dependencies.ts";
import { isRestricted } from "../../../../../operator/controllers/cluster/is-restricted.ts";
import type { EtcdClusterStatus } from "../../../../../operator/types/cluster/etcd-cluster-status.ts";
import { etcdCluster } from "../../../../support/operator-objects.ts";

const WITHOUT_POLICY = {
  informers: { networkPolicies: { get: () => undefined } },
} as unknown as ControllerDependencies;

test.each<[string, EtcdClusterStatus, boolean]>([
  ["a new cluster is", {}, true],
  ["also if an earlier release has looked at it", { observedGeneration: 1 }, true],
  ["one that has data is not", { clusterID: "c1" }, false],
  ["nor while a restore in place replaces them", { life: "uid-of-x.r" }, false],
  ["unless it was before", { clusterID: "c1", restricted: true }, true],
])("behind a policy without a StatefulSet and a policy: %s", (_, status, expected) => {
  expect(isRestricted(WITHOUT_POLICY, { ...etcdCluster(), status }, undefined)).toBe(expected);
});
