import { findCondition } from "../harness/cluster-under-test.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";

/** A nonexistent image stalls the rollout at the first pod. Reverting to the previous image repairs the cluster. */
export const scenario: Scenario = {
  title: "roll out an image that does not exist, and revert it",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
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
    await waitUntil("RolloutStalled is reported", async () => (await cluster.events("RolloutStalled"))[0]);
    await cluster.patch({ image: { repository: null } });
    const time = await cluster.waitUntilSettled(3);
    test.report(`the previous image repairs the cluster in ${time}`);
    test.check(cluster.observer.allMemberIds().size === 3, "the members are the same");
  },
};
