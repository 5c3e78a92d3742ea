import { expect, test, vi } from "vitest";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { Impairment } from "#/server/member/tasks/impairment.ts";
import { LeaseExpiry } from "#/server/member/tasks/lease-expiry.ts";
import { NodeStats } from "#/server/member/tasks/node-stats.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { FakeConfirmation, TestLeadership } from "#/test/support/members/test-leadership.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** A new leader whose only lease expires after 11 s. */
function setUp({ leader = 1n, hasLease = true, ...options } = {}) {
  const [clock, replica, confirmation] = [new ManualClock(), new TestMachine(), new FakeConfirmation()];
  const [leadership, impairment] = [new TestLeadership(confirmation), new Impairment(clock, silentLogger)];
  const member = { clock, replica, confirmation, leadership, impairment, applied: new AppliedIndex(5), commit: 5 };
  const [stats, propose] = [new NodeStats(), vi.fn(async () => undefined)];
  const expiry = new LeaseExpiry({
    ...member,
    stats,
    propose,
    commitIndex: () => member.commit,
    workQueue: new WorkQueue(clock, SLICED_WORK),
    electionTimeoutMs: 1000,
    hasCheckpoints: false,
    ...options,
  });
  if (hasLease) replica.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  const startMs = clock.nowMs;
  leadership.update(leader, leader === 1n, startMs);
  const revocationMs = () => {
    while (propose.mock.calls.length === 0 && clock.nowMs < startMs + 60_000) clock.advance(500);
    return clock.nowMs - startMs;
  };
  return Object.assign(member, { expiry, stats, propose, revocationMs });
}

function impair({ clock, impairment }, { detectedAfterMs = 0, lastsMs }) {
  impairment.update("no-quorum", detectedAfterMs, false);
  clock.advance(lastsMs);
  impairment.update(undefined, 0, false);
}

function stallApplying(member, { entriesPerTick = 0 } = {}) {
  member.commit = 100;
  for (let tick = 0; tick < 7; tick++) {
    member.clock.advance(500);
    member.applied.advanceTo(member.applied.value + entriesPerTick);
  }
  member.applied.advanceTo(100);
}

test.each([
  ["nothing happens", {}, () => undefined, 0],
  ["it is impaired for 20 s", {}, (member) => impair(member, { lastsMs: 20_000 }), 20_000],
  ["it detects a fault late", {}, (member) => impair(member, { detectedAfterMs: 500, lastsMs: 2000 }), 2500],
  ["a fault began before its election", {}, (member) => impair(member, { detectedAfterMs: 9000, lastsMs: 0 }), 1000],
  ["it ends its streams for a stop", {}, ({ impairment }) => impairment.endStreams(), 0],
  ["committed entries wait for 3 s", {}, stallApplying, 3000],
  ["it applies a backlog slowly", {}, (member) => stallApplying(member, { entriesPerTick: 1 }), 0],
  ["renewals do not wait for a backlog", { hasFastKeepAlive: true }, stallApplying, 0],
])("a leader postpones expiry by the time in which it cannot renew: %s", (_, options, disturb, delayMs) => {
  const member = setUp(options);
  member.clock.advance(1000);
  disturb(member);
  expect(member.revocationMs()).toBe(11_000 + delayMs);
});

test.each([
  ["a leader with a lease", {}, 4],
  ["a leader without one", { hasLease: false }, 0],
  ["a follower", { leader: 2n }, 0],
])("only a member that may have to renew asks a quorum ahead of time: %s", (_, options, confirmations) => {
  const { clock, confirmation, expiry } = setUp(options);
  const confirm = vi.spyOn(confirmation, "confirm");
  clock.advance(2000);
  expiry.stop();
  clock.advance(2000);
  expect(confirm).toHaveBeenCalledTimes(confirmations);
});

test("a leader whose confirmation is overdue writes no checkpoint", () => {
  const { clock, replica, confirmation, propose } = setUp({ hasLease: false, hasCheckpoints: true });
  replica.nowMs = clock.nowMs;
  replica.apply({ leaseGrant: { ID: 7n, TTL: 400n } });
  confirmation.isOverdue = true;
  clock.advance(310_000);
  expect(propose).not.toHaveBeenCalled();
  confirmation.isOverdue = false;
  clock.advance(1000);
  const checkpoints = [{ ID: 7n, remainingTTL: 90n }];
  expect(propose.mock.calls.map(([command]) => command)).toEqual([{ leaseCheckpoint: { checkpoints } }]);
});

test.each([
  [true, 1],
  [false, 0],
])("a lease counts as expired only if its revocation is applied: %s", async (isApplied, count) => {
  const { stats, propose, revocationMs } = setUp();
  if (!isApplied) propose.mockRejectedValue(new Error("timeout"));
  revocationMs();
  await new Promise(setImmediate);
  expect(stats.leases.expired).toBe(count);
});
