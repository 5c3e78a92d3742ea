import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";

function quota(pods: string): object {
  return { apiVersion: "v1", kind: "ResourceQuota", metadata: { name: "pods" }, spec: { hard: { pods } } };
}

/**
 * A quota allows only some of the pods. The status quotes the API server's error, which otherwise appears only in the
 * StatefulSet's events.
 */
export const scenario: Scenario = {
  title: "a quota of two pods blocks a three-member cluster until the quota is raised",
  run: async (test) => {
    await test.apply(quota("2"));
    const cluster = await test.createCluster("x", { replicas: 3 });
    const { status } = await cluster.waitFor(
      "the exceeded quota is reported",
      (object) => object.status?.conditions?.some(({ message }) => message.includes("exceeded quota")) === true,
      120_000,
    );
    const quotaCondition = status?.conditions?.find(({ message }) => message.includes("exceeded quota"));
    test.report(`${quotaCondition?.type ?? ""}: ${quotaCondition?.message ?? ""}`);
    test.check(findCondition(status?.conditions, "Ready")?.status === "False", "it is not Ready");
    await test.apply(quota("10"));
    await cluster.waitUntilSettled(3);
    test.report("with a larger quota, all three members start");
  },
};
