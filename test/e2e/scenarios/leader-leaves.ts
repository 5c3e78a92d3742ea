import type { Scenario } from "../harness/scenario.ts";

const MAX_WRITE_GAP_MS = 1000;

/** A scale-down removes the member that is currently the leader. */
export const scenario: Scenario = {
  title: "scale from 3 members to 1 while the last member is the leader",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 }, { writesPerSecond: 100 });
    await cluster.waitUntilSettled(3);
    await cluster.moveLeaderTo(2);
    await cluster.waitFor("the status shows the new leader", ({ status }) => status?.leader === "x-2");
    const [term, fromMs] = [await cluster.raftTerm(), performance.now()];
    await cluster.scale(1);
    const time = await cluster.waitUntilSettled(1);
    const leaderMovedEvents = await cluster.events("LeaderMoved");
    const termIncrease = (await cluster.raftTerm()) - term;
    const gapMs = cluster.observer.writer.longestGapMs(fromMs);
    test.check(
      leaderMovedEvents.length >= 1,
      `one member after ${time}; leadership was transferred: ${leaderMovedEvents[0]?.note ?? "never"}`,
    );
    test.check(termIncrease <= 1, `the term grew by ${String(termIncrease)}`);
    test.check(gapMs < MAX_WRITE_GAP_MS, `longest write gap ${gapMs.toFixed(0)} ms`);
  },
};
