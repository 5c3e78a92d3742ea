import { expect, test } from "vitest";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { LeaseRequests } from "#/server/member/tasks/lease-requests.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { FakeConfirmation, TestLeadership } from "#/test/support/members/test-leadership.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** Sets up a leader that has granted lease 7. */
function setUp() {
  const [clock, member, confirmation] = [new ManualClock(), new TestMachine(), new FakeConfirmation()];
  const leadership = new TestLeadership(confirmation);
  const requests = new LeaseRequests({
    replica: { machine: member.machine },
    leadership,
    clock,
    workQueue: new WorkQueue(clock, SLICED_WORK),
    electionTimeoutMs: 1000,
    applied: new AppliedIndex(0),
    commitIndex: () => 0,
    possibleCommitIndex: () => 0,
  });
  member.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  leadership.update(1n, true, clock.nowMs);
  member.machine.lessor.promote(clock.nowMs, 0);
  return { member, confirmation, requests };
}

test("a lease that is revoked while its keys are requested is reported as not found", async () => {
  const { member, requests } = setUp();
  for (let key = 0; key < 1200; key++) member.put(`k${String(key)}`, "", 7n);
  const finish = member.applyUntilLeaseChanges({ deleteRange: { key: Buffer.from("k"), rangeEnd: Buffer.from("l") } });
  const timeToLive = requests.timeToLiveAsLeader(7n, true);
  await new Promise(setImmediate);
  finish();
  member.apply({ leaseRevoke: { ID: 7n } });
  await expect(timeToLive).rejects.toMatchObject({ fault: "lease-not-found" });
});

test("a renewal is neither acknowledged nor retried if the leader's confirmation fails with a bug", async () => {
  const { confirmation, requests } = setUp();
  const bug = new TypeError("a bug");
  Object.assign(confirmation, { ageMs: Infinity, confirm: () => Promise.reject(bug) });
  await expect(requests.renewAsLeader(7n, INTERNAL_CONTEXT)).rejects.toBe(bug);
});
