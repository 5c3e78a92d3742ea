import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const MAX_WRITE_GAP_MS = 1000;

export const scenario: Scenario = {
  title: "revert 3 → 5 while a member joins, scale to 1 while the last member leads, and to 7 in one edit",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 }, { writesPerSecond: 100 });
    await cluster.waitUntilSettled(3);
    await revertScaleUp(test, cluster);
    await removeLeader(test, cluster);
    await scaleToSeven(test, cluster);
  },
};

async function revertScaleUp(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const originalMembers = await cluster.memberIds();
  await cluster.scale(5);
  await waitUntil(
    "a fourth member has joined as a learner",
    () => ((cluster.observer.observations.at(-1)?.members ?? []).some(({ isLearner }) => isLearner) ? true : undefined),
    { timeoutMs: 120_000 },
  );
  await cluster.scale(3);
  const time = await cluster.waitUntilSettled(3);
  test.report(`the cluster has three members again after ${time}`);
  const finalMembers = await cluster.memberIds();
  test.check(
    [...originalMembers].every(([name, id]) => finalMembers.get(name) === id) && finalMembers.size === 3,
    `they are the three original members: ${[...finalMembers].map(([name, id]) => `${name} ${id}`).join(", ")}`,
  );
  const claims = await waitUntil("two claims are deleted", async () => {
    const currentClaims = await cluster.claims();
    return currentClaims.size === 3 ? currentClaims : undefined;
  });
  test.check(claims.size === 3, `claims: ${[...claims.keys()].join(", ")}`);
}

async function removeLeader(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  await cluster.moveLeaderTo(2);
  await cluster.waitFor("the status shows the new leader", ({ status }) => status?.leader === "x-2");
  const [term, fromMs] = [await cluster.raftTerm(), performance.now()];
  await cluster.scale(1);
  const time = await cluster.waitUntilSettled(1);
  const [moved] = await cluster.waitForEvents("LeaderMoved");
  const termIncrease = (await cluster.raftTerm()) - term;
  const gapMs = cluster.observer.writer.longestGapMs(fromMs);
  test.report(`one member after ${time}; leadership was transferred: ${moved.note}`);
  test.check(termIncrease <= 1, `the term grew by ${String(termIncrease)}`);
  test.check(gapMs < MAX_WRITE_GAP_MS, `longest write gap ${gapMs.toFixed(0)} ms`);
}

/** After a single edit, six members join one at a time. */
async function scaleToSeven(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const earlierIdCount = cluster.observer.allMemberIds().size;
  await cluster.scale(7);
  const time = await cluster.waitUntilSettled(7);
  test.report(`the cluster has seven voters after ${time}`);
  const newIdCount = cluster.observer.allMemberIds().size - earlierIdCount;
  test.check(newIdCount === 6, `six members joined, each only once; new member IDs: ${String(newIdCount)}`);
}
