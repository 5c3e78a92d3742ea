import type { ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";

const MAX_WRITE_GAP_MS = 2000;

/** After a flag changes, the followers restart first and the leader last. */
export const scenario: Scenario = {
  title: "change a server flag, then run kubectl rollout restart",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    await cluster.moveLeaderTo(0);
    const { status } = await cluster.waitFor(
      "the status shows the new leader",
      (object) => object.status?.leader === "x-0",
    );
    const leader = status?.leader ?? "";
    const term = await cluster.raftTerm();
    const uids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
    const fromMs = performance.now();
    await cluster.patch({ server: { snapshotCount: 20_000 } });
    const time = await cluster.waitUntilRecovered(3, uids);
    const order = restartOrder(cluster, fromMs, uids);
    test.check(
      order.at(-1) === leader && order.length === 3,
      `all restarted in ${time}, the leader last: ${order.join(", ")}`,
    );
    const maxUnreadyPods = Math.max(
      ...cluster.observer.observations
        .filter(({ atMs }) => atMs >= fromMs)
        .map(({ pods }) => 3 - pods.filter(({ isReady, isTerminating }) => isReady && !isTerminating).length),
    );
    test.check(maxUnreadyPods <= 1, `at most ${String(maxUnreadyPods)} pod was unready at a time`);
    const termIncrease = (await cluster.raftTerm()) - term;
    test.check(termIncrease <= 1, `the term grew by ${String(termIncrease)}`);
    const gapMs = cluster.observer.writer.longestGapMs(fromMs);
    test.checkFigure(gapMs <= MAX_WRITE_GAP_MS, `longest write gap ${gapMs.toFixed(0)} ms`);

    const restartedUids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
    await test.kubectl("rollout", "restart", "statefulset", "x");
    test.report(`kubectl rollout restart replaces all pods in ${await cluster.waitUntilRecovered(3, restartedUids)}`);
    test.check(cluster.observer.allMemberIds().size === 3, "the members are the same");
  },
};

/** Returns the pod names in the order in which the original pods were terminated. */
function restartOrder(cluster: ClusterUnderTest, fromMs: number, uids: readonly string[]): readonly string[] {
  const names: string[] = [];
  for (const { atMs, pods } of cluster.observer.observations) {
    if (atMs < fromMs) continue;
    for (const { name, uid, isTerminating } of pods)
      if ((isTerminating || !uids.includes(uid)) && !names.includes(name)) names.push(name);
  }
  return names;
}
