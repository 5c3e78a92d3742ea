import { expect, test } from "vitest";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { Impairment } from "#/server/member/tasks/impairment.ts";
import { LeaseExpiry } from "#/server/member/tasks/lease-expiry.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { TestLeadership } from "#/test/support/members/test-leadership.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const LEASE = 7n;

/** Makes a member the leader. It inherits a lease of 10 s, and its election timeout is 1 s. */
function promote(members: readonly bigint[], removedIds: readonly bigint[] = []) {
  const clock = new ManualClock();
  const machine = new TestMachine();
  machine.apply({ leaseGrant: { ID: LEASE, TTL: 10n } });
  const { lessor, auth } = machine.machine;
  const leadership = new TestLeadership();
  const expiry = new LeaseExpiry({
    replica: { machine: { lessor, auth, membership: { members, removedIds } } } as never,
    leadership,
    impairment: new Impairment(clock, silentLogger),
    applied: new AppliedIndex(0),
    commitIndex: () => 0,
    clock,
    workQueue: new WorkQueue(clock, SLICED_WORK),
    electionTimeoutMs: 1000,
    hasCheckpoints: false,
    // The revocation stays on its way through the log.
    propose: () => new Promise(() => undefined),
  });
  leadership.update(1n, true, clock.nowMs);
  return { clock, lessor, leadership, expiry };
}

test.each([
  ["two election timeouts if it has peers", [1n, 2n, 3n], [], 12_000],
  ["two election timeouts if its only peer was removed, and may not know it", [1n], [2n], 12_000],
  ["one election timeout if it has never had a peer", [1n], [], 11_000],
])("a new leader extends a lease by %s", (_, members, removedIds, expectedMs) => {
  const { clock, lessor } = promote(members, removedIds);
  expect(lessor.remainingMs(LEASE, clock.nowMs)).toBe(expectedMs);
});

test("a lease whose revocation is proposed is renewed only after the next promotion, even if expiry is postponed", () => {
  const { clock, lessor, leadership, expiry } = promote([1n, 2n, 3n]);
  const revoking: bigint[] = [];
  expiry.onExpiry((id) => revoking.push(id));
  clock.advance(12_500);
  lessor.postpone(5000);
  expect([revoking, lessor.renew(LEASE, clock.nowMs).kind]).toEqual([[LEASE], "expired"]);
  leadership.update(1n, true, clock.nowMs);
  expect(lessor.renew(LEASE, clock.nowMs).kind).toBe("renewed");
});
