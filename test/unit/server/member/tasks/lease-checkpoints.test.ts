import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test } from "vitest";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { Impairment } from "#/server/member/tasks/impairment.ts";
import { LeaseExpiry } from "#/server/member/tasks/lease-expiry.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { TestLeadership } from "#/test/support/members/test-leadership.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

test.each([
  [true, ["leaseCheckpoint", "leaseRevoke"]],
  [false, ["leaseRevoke"]],
])("with checkpoints %s, a lease expires on time although the proposals fail: %j", async (hasCheckpoints, expected) => {
  const [clock, replica, leadership] = [new ManualClock(), new TestMachine(), new TestLeadership()];
  const proposed = [];
  const expiry = new LeaseExpiry({
    replica,
    leadership,
    clock,
    hasCheckpoints,
    impairment: new Impairment(clock, silentLogger),
    workQueue: new WorkQueue(clock, SLICED_WORK),
    applied: new AppliedIndex(0),
    commitIndex: () => 0,
    electionTimeoutMs: 1000,
    propose: (command) => {
      proposed.push(...Object.keys(command));
      return Promise.reject(new DomainError("timeout"));
    },
  });
  replica.apply({ leaseGrant: { ID: 7n, TTL: 400n } });
  leadership.update(1n, true, clock.nowMs);
  await nextIteration();
  clock.advance(400_500);
  await nextIteration();
  expect(proposed).toEqual(expected.slice(0, -1));
  clock.advance(1000);
  expect(proposed).toEqual(expected);
  expiry.stop();
  clock.advance(60_000);
  expect(proposed).toEqual(expected);
});
