import { expect, test } from "vitest";
import { TestLeadership } from "#/test/support/members/test-leadership.ts";
import { LeaderTransfer } from "#/server/member/tasks/members/leader-transfer.ts";
import type { Member } from "#/server/state/cluster/member.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const SELF = 1n;

/** The state of a member in a test. `sinceMs` is the time at which the member connected. */
interface MemberSpec {
  readonly isLearner?: boolean;
  readonly isLeaving?: true;
  readonly sinceMs?: number;
  readonly match?: number;
}

/** Sets up a cluster whose first member is the local one. That member is the leader unless `leader` names another. */
function setUp(specs: readonly MemberSpec[], leader = SELF) {
  const clock = new ManualClock();
  const leadership = new TestLeadership();
  leadership.update(leader, leader === SELF, clock.nowMs);
  const members: Member[] = specs.map(({ isLearner = false, isLeaving }, position) => ({
    id: BigInt(position + 1),
    name: "",
    peerUrls: [],
    clientUrls: [],
    replaces: undefined,
    isLearner,
    ...(isLeaving && { isLeaving }),
  }));
  const transfers: bigint[] = [];
  const progress = new Map(
    specs.map(({ match = 0, sinceMs }, position) => [
      BigInt(position + 1),
      { match, activeSinceMs: sinceMs, isSeenSincePause: true },
    ]),
  );
  const transfer = new LeaderTransfer({
    selfId: SELF,
    clock,
    leadership,
    log: {
      status: { commit: 5 },
      transferLeader: (id) => void transfers.push(id),
      clusterProgress: async () => ({ isLeaderConfirmed: true, members: progress }),
    },
    members: () => members,
    electionTimeoutMs: 100,
  });
  return { clock, leadership, transfer, transfers };
}

function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test.each<[string, readonly MemberSpec[], bigint, bigint, string]>([
  ["rejects a transfer on a follower", [{}, {}], 2n, 2n, "not-leader"],
  ["rejects a transfer to a learner", [{}, { isLearner: true }], SELF, 2n, "bad-leader-transferee"],
  ["rejects a transfer to an unknown member", [{}, {}], SELF, 9n, "bad-leader-transferee"],
])("%s", async (_, specs, leader, target, fault) => {
  const { transfer, transfers } = setUp(specs, leader);
  await expect(transfer.transferTo(target, 1000)).rejects.toMatchObject({ fault });
  expect(transfers).toEqual([]);
});

test("a transfer to the current leader succeeds immediately", async () => {
  const { transfer, transfers } = setUp([{}, {}]);
  await transfer.transferTo(SELF, 1000);
  expect(transfers).toEqual([]);
});

test("a transfer finishes when there is a new leader, and fails if that is not the target", async () => {
  for (const leader of [2n, 3n]) {
    const { transfer, transfers, leadership } = setUp([{}, {}, {}]);
    let outcome: unknown = "waits";
    void transfer.transferTo(2n, 1000).then(
      () => (outcome = "moved"),
      (error: unknown) => (outcome = error),
    );
    await settle();
    expect(transfers).toEqual([2n]);
    leadership.update(0n, false, 0);
    await settle();
    expect(outcome).toBe("waits");
    leadership.update(leader, false, 0);
    await settle();
    if (leader === 2n) expect(outcome).toBe("moved");
    else expect(outcome).toMatchObject({ fault: "leader-changed" });
  }
});

test("a second transfer waits until the first has finished or Raft has aborted it", async () => {
  const { transfer, transfers, leadership, clock } = setUp([{}, { sinceMs: 1 }, {}]);
  void transfer.transferTo(3n, 1000).catch(() => undefined);
  const shutdownTransfer = transfer.transferAway(1000);
  await settle();
  clock.advance(99);
  await settle();
  expect(transfers).toEqual([3n]);
  clock.advance(1);
  await settle();
  expect(transfers).toEqual([3n, 2n]);
  leadership.update(2n, false, 0);
  expect(await shutdownTransfer).toBe(true);

  const fastCluster = setUp([{}, { sinceMs: 1 }, {}]);
  const pendingTransfer = fastCluster.transfer.transferTo(3n, 1000);
  const secondTransfer = fastCluster.transfer.transferAway(1000);
  await settle();
  fastCluster.leadership.update(3n, false, 0);
  await pendingTransfer;
  expect(await secondTransfer).toBe(true);
  expect(fastCluster.transfers).toEqual([3n]);
});

test("a transfer that takes too long fails with a timeout, and its late completion is ignored", async () => {
  const { transfer, leadership, clock } = setUp([{}, {}]);
  const pendingTransfer = transfer.transferTo(2n, 1000);
  await settle();
  clock.advance(999);
  await settle();
  clock.advance(1);
  await expect(pendingTransfer).rejects.toMatchObject({ fault: "timeout-leader-transfer" });
  leadership.update(2n, false, 0);
});

test("before a shutdown, leadership goes to the most advanced voter, and among those to the one connected longest", async () => {
  const specs = [
    {},
    { sinceMs: 500, match: 9 },
    { sinceMs: 100, match: 9 },
    { sinceMs: 50, match: 8 },
    { match: 10 },
    { sinceMs: 1, match: 10, isLearner: true },
    { sinceMs: 2, match: 10, isLeaving: true as const },
  ];
  const { transfer, transfers, leadership } = setUp(specs);
  const shutdownTransfer = transfer.transferAway(1000);
  await settle();
  expect(transfers).toEqual([3n]);
  leadership.update(3n, false, 0);
  expect(await shutdownTransfer).toBe(true);
});

test.each<[string, readonly MemberSpec[], bigint]>([
  ["no peer is connected", [{}, {}], SELF],
  ["this member is not the leader", [{}, { sinceMs: 1 }], 2n],
])("before a shutdown, leadership is not transferred when %s", async (_, specs, leader) => {
  const { transfer, transfers } = setUp(specs, leader);
  expect(await transfer.transferAway(1000)).toBe(false);
  expect(transfers).toEqual([]);
});

test("a follower requests leadership from a departing leader, and waits only until the timeout", async () => {
  const { transfer, transfers, clock } = setUp([{}, {}], 2n);
  let isFinished = false;
  const pendingTransfer = transfer.transferFrom(2n, 100).then(() => {
    isFinished = true;
  });
  expect(transfers).toEqual([SELF]);
  for (let passedMs = 0; passedMs < 80; passedMs += 20) {
    clock.advance(20);
    await settle();
  }
  expect(isFinished).toBe(false);
  clock.advance(20);
  await pendingTransfer;
});

test("leadership is not requested by a learner, or from a member that is not the leader", async () => {
  const learner = setUp([{ isLearner: true }, {}], 2n);
  await learner.transfer.transferFrom(2n, 100);
  expect(learner.transfers).toEqual([]);
  const other = setUp([{}, {}, {}], 2n);
  await other.transfer.transferFrom(3n, 100);
  expect(other.transfers).toEqual([]);
});

test("a leader that cannot send a snapshot offers leadership to each level voter once in 60 election timeouts", async () => {
  const specs = [{}, { sinceMs: 1, match: 5 }, { sinceMs: 2, match: 5 }, { sinceMs: 0, match: 4 }];
  const { transfer, transfers, clock } = setUp(specs);
  const attemptAt = async (nowMs: number): Promise<void> => {
    clock.advance(nowMs - clock.nowMs);
    transfer.transferForSnapshot(100).catch(() => undefined);
    await settle();
  };
  const startMs = clock.nowMs;
  for (const laterMs of [0, 200, 400, 5999]) await attemptAt(startMs + laterMs);
  expect(transfers).toEqual([2n, 3n]);
  await attemptAt(startMs + 6001);
  expect(transfers).toEqual([2n, 3n, 2n]);
});

test("a former leader that cannot send a snapshot does not move the new leader's leadership", async () => {
  const { transfer, transfers } = setUp([{}, { sinceMs: 1, match: 5 }, { sinceMs: 0, match: 5 }], 2n);
  await transfer.transferForSnapshot(100);
  expect(transfers).toEqual([]);
});
