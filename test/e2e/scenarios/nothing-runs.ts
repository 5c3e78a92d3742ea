import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";

/**
 * No pod can start, as would happen with a memory limit that is too low. The test uses a nonexistent image. The
 * operator must repair the cluster even though it has no quorum.
 */
export const scenario: Scenario = {
  title: "no pod of a cluster can start until the image is reverted",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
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
  },
};
