import { kubectlWithInput } from "../../../tools/kubernetes/cluster.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";

/** Evicts pods as a node drain does. In a two-member cluster, the members can be evicted one at a time. */
export const scenario: Scenario = {
  title: "evict both members of a two-member cluster, one at a time",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 2 });
    await cluster.waitUntilSettled(2);
    for (const ordinal of [0, 1]) {
      const { metadata } = await cluster.pod(ordinal);
      cluster.observer.markStoppedByScenario([metadata.uid]);
      const { name } = metadata;
      const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name, namespace: test.namespace } };
      const path = `/api/v1/namespaces/${test.namespace}/pods/${name}/eviction`;
      await waitUntil(
        `${name} can be evicted`,
        () =>
          kubectlWithInput(JSON.stringify(eviction), "create", "--raw", path, "-f", "-").then(
            () => true as const,
            () => undefined,
          ),
        { timeoutMs: 60_000, everyMs: 1000 },
      );
      test.report(`${name} is evicted`);
      await cluster.waitUntilRecovered(2, [metadata.uid]);
    }
    test.check(cluster.observer.allMemberIds().size === 2, "the members are the same");
  },
};
