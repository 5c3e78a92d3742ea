import { expect, test } from "vitest";
import { podDisruptionBudget } from "#/operator/resources/workload/pod-disruption-budget.ts";
import { memberSelector } from "#/operator/types/names.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

test("unhealthy pods can always be evicted if no pod has to stay ready", () => {
  const strictCluster = etcdCluster({ disruption: { unhealthyPodEvictionPolicy: "IfHealthyBudget" } });
  expect(podDisruptionBudget(strictCluster, "x-kvorum", 0)?.spec.unhealthyPodEvictionPolicy).toBe("AlwaysAllow");
});

test("a pod that is not ready may be evicted, unless the spec sets IfHealthyBudget", () => {
  const strictCluster = etcdCluster({ disruption: { unhealthyPodEvictionPolicy: "IfHealthyBudget" } });
  expect(podDisruptionBudget(etcdCluster(), "x-kvorum", 3)?.spec.unhealthyPodEvictionPolicy).toBe("AlwaysAllow");
  expect(podDisruptionBudget(strictCluster, "x-kvorum", 3)?.spec.unhealthyPodEvictionPolicy).toBe("IfHealthyBudget");
});

test("the budget selects only the cluster's members", () => {
  expect(podDisruptionBudget(etcdCluster(), "x-kvorum", 3)?.spec.selector.matchLabels).toEqual(memberSelector("x"));
});

test("podDisruptionBudget None creates no budget", () => {
  expect(
    podDisruptionBudget(etcdCluster({ disruption: { podDisruptionBudget: "None" } }), "x-kvorum", 3),
  ).toBeUndefined();
});

test.each([
  [true, 2, "IfHealthyBudget"],
  [true, 1, "AlwaysAllow"],
  [false, 2, "AlwaysAllow"],
])("protectSurvivors %s with minAvailable %i gives %s", (protectSurvivors, minAvailable, policy) => {
  const budget = podDisruptionBudget(etcdCluster(), "x-kvorum", minAvailable, protectSurvivors);
  expect(budget?.spec.unhealthyPodEvictionPolicy).toBe(policy);
});

test.each([
  [0, 1],
  [2, 2],
])(
  "with the last copy at stake, minAvailable %i becomes %i, also for pods that are not ready",
  (forQuorum, minAvailable) => {
    const budget = podDisruptionBudget(etcdCluster(), "x-kvorum", forQuorum, false, 1);
    expect(budget?.spec).toMatchObject({ minAvailable, unhealthyPodEvictionPolicy: "IfHealthyBudget" });
  },
);
