import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

export const scenario: Scenario = {
  title: "roll out an image that does not exist, and revert it, with and without a quorum",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    await revertStalledRollout(test, cluster);
    await revertWithoutQuorum(test, cluster);
  },
};

/** A nonexistent image stalls the rollout at the first pod. Reverting to the previous image repairs the cluster. */
async function revertStalledRollout(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const uids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
  await cluster.patch({ image: { repository: "localhost/there-is-none" } });
  const { status } = await cluster.waitFor(
    "the rollout is stalled",
    (object) => findCondition(object.status?.conditions, "Progressing")?.reason === "RolloutStalled",
    300_000,
  );
  const progressing = findCondition(status?.conditions, "Progressing");
  test.check(progressing?.status === "False", `Progressing=False, RolloutStalled: ${progressing?.message ?? ""}`);
  test.check(/ErrImageNeverPull/.test(progressing?.message ?? ""), "the message includes the kubelet's error");
  const unchangedCount = (await cluster.pods()).filter(({ metadata }) => uids.includes(metadata.uid)).length;
  test.check(unchangedCount === 2, `one pod was replaced, ${String(unchangedCount)} were not`);
  test.check(findCondition(status?.conditions, "Available")?.status === "True", "the cluster is Available");
  test.check(findCondition(status?.conditions, "QuorumHealthy")?.status === "True", "its quorum is healthy");
  await cluster.waitForEvents("RolloutStalled");
  await cluster.patch({ image: { repository: null } });
  const time = await cluster.waitUntilSettled(3);
  test.report(`the previous image repairs the cluster in ${time}`);
  test.check(cluster.observer.allMemberIds().size === 3, "the members are the same");
}

/** No pod can start, as with a memory limit that is too low. The operator must repair the cluster without a quorum. */
async function revertWithoutQuorum(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  await cluster.patch({ image: { repository: "localhost/there-is-none" } });
  await cluster.waitFor(
    "the first pod cannot start",
    (object) => findCondition(object.status?.conditions, "Degraded")?.status === "True",
    300_000,
  );
  await cluster.deletePods(0, 1, 2);
  const { status } = await cluster.waitFor(
    "the quorum is lost",
    (object) => findCondition(object.status?.conditions, "QuorumHealthy")?.reason === "QuorumLost",
    120_000,
  );
  test.check(findCondition(status?.conditions, "Ready")?.status === "False", "it is not Ready");
  await cluster.patch({ image: { repository: null } });
  const time = await cluster.waitUntilSettled(3);
  test.report(`with the previous image, the cluster recovers in ${time}`);
  test.check(cluster.observer.allMemberIds().size === 3, "the members are the same");
}
