import { kubectlWithInput } from "#/tools/kubernetes/cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

export const scenario: Scenario = {
  title: "8 members are refused, 0 hibernate the cluster, and 2 can be evicted one at a time",
  run: async (test) => {
    // With local volumes on one node, the budget would allow no eviction of two members.
    const cluster = await test.createCluster("x", {
      replicas: 3,
      storage: { size: "1Gi", storageClassName: "roaming" },
    });
    await cluster.waitUntilSettled(3);
    await refuseEight(test);
    await hibernateAndResume(test, cluster);
    await scaleToTwo(test, cluster);
    await evictBoth(test, cluster);
    await test.checkInvariants(cluster);
    await hibernateTwo(test, cluster);
  },
};

async function refuseEight(test: TestCase): Promise<void> {
  const refusal = await test.refusal("scale", "etcdcluster/x", "--replicas=8");
  test.check(
    refusal?.includes("replicas must be 0 to 7") ?? false,
    `8 is refused: ${refusal?.trim() ?? "it was accepted"}`,
  );
}

/** The cluster resumes with the same members and claims. */
async function hibernateAndResume(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const [members, claims, { clusterID }] = [await cluster.memberIds(), await cluster.claims(), await cluster.status()];
  await cluster.scale(0);
  const { status } = await cluster.waitFor(
    "it is hibernated",
    (object) => findCondition(object.status?.conditions, "Hibernated")?.status === "True",
  );
  test.check(
    findCondition(status?.conditions, "Available")?.status === "False",
    "the cluster is Hibernated and not Available",
  );
  test.check((await cluster.pods()).length === 0, "no pod is left");
  const revision = Math.max(...cluster.observer.writer.writes.map((write) => write.revision));
  await cluster.scale(3);
  const time = await cluster.waitUntilSettled(3);
  const [membersAfter, claimsAfter, resumedStatus] = [
    await cluster.memberIds(),
    await cluster.claims(),
    await cluster.status(),
  ];
  test.check(
    resumedStatus.clusterID === clusterID,
    `resumed after ${time} as cluster ${String(resumedStatus.clusterID)}`,
  );
  test.check(
    [...members].every(([name, id]) => membersAfter.get(name) === id),
    "the members are the same",
  );
  test.check(
    [...claims].every(([name, uid]) => claimsAfter.get(name) === uid),
    "the claims are the same",
  );
  const [first] = await cluster.servingMembers();
  const response = await first?.client.kv.range({ key: Buffer.of(0) });
  test.check(
    Number(response?.header?.revision) >= revision,
    `the revision has not decreased: ${String(response?.header?.revision)} after ${String(revision)}`,
  );
}

async function scaleToTwo(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  await cluster.scale(2);
  const time = await cluster.waitUntilSettled(2);
  const [warning] = await cluster.waitForEvents("EvenSize");
  test.check(warning?.type === "Warning", `2 is accepted (${time}) with a warning: ${warning?.note ?? ""}`);
}

/** Evicts the pods as a node drain does. */
async function evictBoth(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const memberCount = cluster.observer.allMemberIds().size;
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
  test.check(cluster.observer.allMemberIds().size === memberCount, "the members are the same");
}

async function hibernateTwo(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const claims = await cluster.claims();
  await cluster.scale(0);
  const { status } = await cluster.waitFor(
    "it is hibernated",
    (object) => findCondition(object.status?.conditions, "Hibernated")?.status === "True",
  );
  test.check(
    status?.replicas === 0 && (await cluster.pods()).length === 0,
    "0 is accepted: no pods, condition Hibernated",
  );
  const claimsAfter = await cluster.claims();
  test.check(
    [...claims].every(([name, uid]) => claimsAfter.get(name) === uid),
    `the claims are kept: ${[...claimsAfter.keys()].join(", ")}`,
  );
}
