import { expect, test, vi } from "vitest";
import type { Caller } from "#/server/state/auth/caller.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { Impairment } from "#/server/member/tasks/impairment.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { FakeConfirmation, TestLeadership } from "#/test/support/members/test-leadership.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { LeaseExpiry } from "#/server/member/tasks/lease-expiry.ts";
import { LeaseRequests, type LeaseRequestsOptions } from "#/server/member/tasks/lease-requests.ts";
import { INTERNAL_CONTEXT, type RequestContext } from "#/server/member/tasks/proposals.ts";
import type { Command } from "#/server/member/tasks/command.ts";
import { PeerCallError } from "#/server/lib/ports/peer-call-error.ts";
import type { PeerCalls } from "#/server/lib/ports/network.ts";
import { statusOf } from "#/server/lib/rpc/fault-status.ts";
import { Code } from "#/server/lib/rpc/status.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";

const SELF = 1n;
const OTHER = 2n;

interface Setup {
  readonly clock: ManualClock;
  readonly machine: TestMachine;
  readonly leadership: TestLeadership;
  readonly proposed: Command[];
  /** The caller of each proposal. */
  readonly callers: (Caller | undefined)[];
  readonly impairment: Impairment;
  readonly expiry: LeaseExpiry;
  readonly requests: LeaseRequests;
}

function setUp(calls: Partial<PeerCalls> = {}, overrides: Partial<LeaseRequestsOptions> = {}): Setup {
  const clock = new ManualClock();
  const machine = new TestMachine();
  const { leadership = new TestLeadership() } = overrides;
  const proposed: Command[] = [];
  const callers: (Caller | undefined)[] = [];
  const member = { id: OTHER, peerUrls: ["http://other:2380"] };
  const replica = {
    machine: Object.assign(Object.create(machine.machine) as object, {
      lessor: machine.machine.lessor,
      membership: { members: [member], removedIds: [], member: (id: bigint) => (id === OTHER ? member : undefined) },
    }),
  };
  const options = {
    replica: replica as never,
    leadership,
    impairment: new Impairment(clock, silentLogger),
    clock,
    workQueue: new WorkQueue(clock, SLICED_WORK),
    calls: calls as PeerCalls,
    electionTimeoutMs: 1000,
    requestTimeoutMs: 5000,
    hasCheckpoints: false,
    applied: new AppliedIndex(0),
    commitIndex: () => 0,
    possibleCommitIndex: () => 0,
    catchUp: () => Promise.resolve(),
    propose: async (command, caller) => {
      proposed.push(command);
      callers.push(caller);
    },
    ...overrides,
  };
  const [expiry, requests] = [new LeaseExpiry(options), new LeaseRequests(options)];
  return { clock, machine, leadership, proposed, callers, expiry, requests, impairment: options.impairment };
}

function setLeader({ leadership, clock }: Setup, leader = SELF): void {
  leadership.update(leader, leader === SELF, clock.nowMs);
}

/** Lets pending promise callbacks and one event-loop iteration run. */
function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test("the leader revokes a lease once it has expired, and not before", () => {
  const setup = setUp();
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setLeader(setup);
  // A new leader resets every lease to its full TTL, plus one election timeout.
  setup.clock.advance(10_500);
  expect(setup.proposed).toEqual([]);
  setup.clock.advance(1000);
  expect(setup.proposed).toEqual([{ leaseRevoke: { ID: 7n } }]);
});

test("with auth enabled, expired leases are revoked as root", () => {
  const setup = setUp();
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setup.machine.apply({ leaseGrant: { ID: 8n, TTL: 20n } });
  setLeader(setup);
  setup.clock.advance(11_500);
  setup.machine.apply({ authUserAdd: { name: "root" } });
  setup.machine.apply({ authUserGrantRole: { user: "root", role: "root" } });
  setup.machine.apply({ authEnable: {} });
  setup.clock.advance(10_000);
  const root = { username: "root", revision: setup.machine.machine.auth.revision };
  expect(setup.proposed.map(({ leaseRevoke }) => leaseRevoke?.ID)).toEqual([7n, 7n, 7n, 7n, 8n]);
  expect([setup.callers[0], setup.callers.at(-1)]).toEqual([undefined, root]);
});

test("a lease's keys are not listed while a large deletion is only partly applied", async () => {
  const setup = setUp();
  const { machine, requests, clock } = setup;
  machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  for (let i = 0; i < 3000; i++) machine.put(`k${String(i)}`, "", 7n);
  setLeader(setup);
  const finish = machine.applyUntilLeaseChanges({ deleteRange: { key: Buffer.from("k"), rangeEnd: Buffer.from("l") } });
  const timeToLive = requests.timeToLiveAsLeader(7n, true);
  for (let iteration = 0; iteration < 20; iteration++) {
    await settle();
    if (iteration === 10) finish();
    clock.advance(1);
  }
  expect((await timeToLive).keys).toHaveLength(0);
});

test("a follower revokes nothing", () => {
  const setup = setUp();
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setLeader(setup, OTHER);
  setup.clock.advance(60_000);
  expect(setup.proposed).toEqual([]);
});

test("a follower forwards a renewal to the leader", async () => {
  const forwarded: unknown[] = [];
  const setup = setUp({
    renewLeases: async (urls, ids) => {
      forwarded.push([urls, ids]);
      return [42];
    },
  });
  setLeader(setup, OTHER);
  expect(await setup.requests.renew(7n, INTERNAL_CONTEXT)).toBe(42);
  expect(forwarded).toEqual([[["http://other:2380"], [7n]]]);
});

test("a renewal that is canceled while it is being forwarded fails with etcd 3.7's error", async () => {
  const context = { ...INTERNAL_CONTEXT, isCancelled: false };
  const setup = setUp({
    renewLeases: async () => {
      context.isCancelled = true;
      throw new PeerCallError("connection refused");
    },
  });
  setLeader(setup, OTHER);
  const status = await setup.requests.renew(7n, context).catch(statusOf);
  expect(status).toEqual({ code: Code.CANCELED, message: "etcdserver: request canceled" });
});

test("a renewal is retried on an unreachable leader until the request times out", async () => {
  let calls = 0;
  const setup = setUp({
    renewLeases: async () => {
      calls++;
      throw new PeerCallError("connection refused");
    },
  });
  setLeader(setup, OTHER);
  const renewal = setup.requests.renew(7n, INTERNAL_CONTEXT);
  const outcome = expect(renewal).rejects.toMatchObject({ fault: "timeout" });
  for (let passedMs = 0; passedMs <= 5000; passedMs += 50) {
    await settle();
    await settle();
    setup.clock.advance(50);
  }
  await outcome;
  expect(calls).toBeGreaterThan(50);
});

test("a renewal that the leader does not respond to is retried on the next leader", async () => {
  const setup = setUp({ renewLeases: () => new Promise(() => undefined) });
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setLeader(setup, OTHER);
  const renewal = setup.requests.renew(7n, INTERNAL_CONTEXT);
  await settle();
  setLeader(setup);
  expect(await renewal).toBe(10);
});

test("a renewal is not retried if the leader does not have the lease", async () => {
  const setup = setUp({
    renewLeases: async () => ["left-out"],
    renewLease: async () => {
      throw new DomainError("lease-not-found");
    },
  });
  setLeader(setup, OTHER);
  await expect(setup.requests.renew(7n, INTERNAL_CONTEXT)).rejects.toMatchObject({ fault: "lease-not-found" });
});

test("a local bug is not mistaken for an unreachable leader", async () => {
  const bug = new TypeError("a bug");
  const setup = setUp(
    {},
    {
      hasCheckpoints: true,
      propose: async () => {
        throw bug;
      },
    },
  );
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 1000n } });
  setup.machine.apply({ leaseCheckpoint: { checkpoints: [{ ID: 7n, remainingTTL: 500n }] } });
  setLeader(setup);
  await expect(setup.requests.renew(7n, INTERNAL_CONTEXT)).rejects.toBe(bug);
});

test("a bug in forwarding to the leader fails the request", async () => {
  const bug = new TypeError("a bug");
  const setup = setUp({
    leaseTimeToLive: async () => {
      throw bug;
    },
  });
  setLeader(setup, OTHER);
  await expect(setup.requests.timeToLive(7n, false, INTERNAL_CONTEXT)).rejects.toBe(bug);
});

test("a leader revokes nothing after a process pause until it is confirmed, and extends leases by the length of the pause", () => {
  const confirmation = new FakeConfirmation();
  const setup = setUp({}, { leadership: new TestLeadership(confirmation) });
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setLeader(setup);
  setup.clock.advance(5000);
  const { impairment } = setup;
  const pauseStartMs = setup.clock.nowMs;
  confirmation.isOverdue = true;
  setup.clock.advance(20_000);
  expect(setup.proposed).toEqual([]);
  // An impairment during the pause does not count twice, whichever ends first.
  impairment.update("no-quorum", 16_000, false);
  impairment.update(undefined, 0, false);
  confirmation.recover(pauseStartMs);
  impairment.update("no-quorum", 12_000, false);
  impairment.update(undefined, 0, false);
  setup.clock.advance(5000);
  expect(setup.proposed).toEqual([]);
  setup.clock.advance(1500);
  expect(setup.proposed).toEqual([{ leaseRevoke: { ID: 7n } }]);
});

test("a revocation is canceled when the leader changes, because the new leader resets the lease's TTL", () => {
  const contexts: RequestContext[] = [];
  const setup = setUp(
    {},
    { propose: async (_command, _caller, context) => void contexts.push(context ?? INTERNAL_CONTEXT) },
  );
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setLeader(setup);
  setup.clock.advance(11_500);
  expect(contexts.map(({ isCancelled }) => isCancelled)).toEqual([false]);
  setLeader(setup, OTHER);
  expect(contexts.map(({ isCancelled }) => isCancelled)).toEqual([true]);
});

test("a leader applies all committed entries before it returns a lease's TTL, because the last entry may grant the lease", async () => {
  const applied = new AppliedIndex(4);
  const setup = setUp({}, { applied, commitIndex: () => 5 });
  setLeader(setup);
  const response = setup.requests.timeToLiveAsLeader(7n, false);
  await settle();
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  applied.advanceTo(5);
  expect(await response).toMatchObject({ grantedTtl: 10 });
});

test("a partitioned leader does not report a lease as missing, because a new leader may have granted it", async () => {
  const caughtUp = Promise.withResolvers<undefined>();
  const setup = setUp({}, { catchUp: () => caughtUp.promise });
  setLeader(setup);
  const requests = [setup.requests.renewAsLeader(7n, INTERNAL_CONTEXT), setup.requests.timeToLiveAsLeader(7n, false)];
  const outcomes = Promise.all(requests.map((request) => expect(request).rejects.toThrow("not-primary-lessor")));
  await settle();
  setLeader(setup, OTHER);
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  caughtUp.resolve(undefined);
  await outcomes;
});

test("a renewal times out on a leader that makes no progress in applying entries", async () => {
  const setup = setUp({}, { commitIndex: () => 5 });
  setLeader(setup);
  const outcome = expect(setup.requests.renewAsLeader(7n, INTERNAL_CONTEXT)).rejects.toThrow("timeout-wait-applied");
  await settle();
  setup.clock.advance(1000);
  await outcome;
});

test("a renewal waits until the cluster has confirmed the leader, and fails if leadership is lost instead", async () => {
  const confirmation = new FakeConfirmation();
  const setup = setUp({}, { leadership: new TestLeadership(confirmation) });
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setLeader(setup);
  confirmation.isOverdue = true;
  const confirmedRenewal = setup.requests.renewAsLeader(7n, INTERNAL_CONTEXT);
  await settle();
  confirmation.isOverdue = false;
  setup.clock.advance(50);
  expect(await confirmedRenewal).toBe(10);
  confirmation.isOverdue = true;
  const rejectedRenewal = expect(setup.requests.renewAsLeader(7n, INTERNAL_CONTEXT)).rejects.toThrow(
    "not-primary-lessor",
  );
  await settle();
  setLeader(setup, OTHER);
  setup.clock.advance(50);
  await rejectedRenewal;
});

test("a forwarded renewal of an expired lease fails at once with a retryable error, so that it does not block a connection", async () => {
  const setup = setUp();
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setLeader(setup);
  setup.clock.advance(60_000);
  await expect(setup.requests.renewAsLeader(7n, INTERNAL_CONTEXT)).rejects.toThrow("timeout-wait-applied");
});

test.each([
  [true, 7n, 10],
  [true, 8n, "waits"],
  [false, 7n, "waits"],
])(
  "with FastLeaseKeepAlive=%s on a leader with unapplied entries, a renewal of lease %d gives: %s",
  async (hasFastKeepAlive, id, outcome) => {
    const setup = setUp({}, { hasFastKeepAlive, commitIndex: () => 5 });
    setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
    setLeader(setup);
    expect(await Promise.race([setup.requests.renew(id, INTERNAL_CONTEXT), settle().then(() => "waits")])).toBe(
      outcome,
    );
  },
);

test("a new leader schedules and checkpoints thousands of leases in batches", async () => {
  const setup = setUp({}, { hasCheckpoints: true, workQueue: { next: () => Promise.resolve() } as WorkQueue });
  for (let id = 1n; id <= 2500n; id++) setup.machine.machine.lessor.grant(id, 3600, 0);
  setLeader(setup);
  await settle();
  setup.clock.advance(302_000);
  expect(setup.proposed.map(({ leaseCheckpoint }) => leaseCheckpoint?.checkpoints?.length)).toEqual([1000, 1000, 500]);
});

test.each([
  [1499, 10],
  [1500, "waits"],
])("with a confirmation that began %i ms ago, a renewal gives: %s", async (ageMs, outcome) => {
  const confirmation = Object.assign(new FakeConfirmation(), { ageMs, confirm: () => new Promise(() => undefined) });
  const setup = setUp({}, { leadership: new TestLeadership(confirmation) });
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setLeader(setup);
  expect(await Promise.race([setup.requests.renew(7n, INTERNAL_CONTEXT), settle().then(() => "waits")])).toBe(outcome);
});

test("a renewal that waits for a quorum keeps its lease alive, and gives the whole TTL from its response", async () => {
  const quorum = Promise.withResolvers<void>();
  const confirmation = Object.assign(new FakeConfirmation(), { ageMs: 5000, confirm: () => quorum.promise });
  const setup = setUp({}, { leadership: new TestLeadership(confirmation) });
  setLeader(setup);
  setup.machine.machine.lessor.grant(7n, 10, setup.clock.nowMs);
  setup.clock.advance(9000);
  const renewal = setup.requests.renew(7n, INTERNAL_CONTEXT);
  await settle();
  setup.clock.advance(3000);
  quorum.resolve();
  expect(await renewal).toBe(10);
  expect(setup.machine.machine.lessor.remainingMs(7n, setup.clock.nowMs)).toBe(10_000);
});

test("a renewal is not acknowledged after a confirmation that has failed", async () => {
  const confirmation = new FakeConfirmation();
  confirmation.ageMs = 5000;
  confirmation.confirm = () => Promise.reject(new DomainError("timeout"));
  const setup = setUp({}, { leadership: new TestLeadership(confirmation) });
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setLeader(setup);
  const outcome = expect(setup.requests.renewAsLeader(7n, INTERNAL_CONTEXT)).rejects.toThrow("not-primary-lessor");
  for (let polls = 0; polls < 4; polls++) {
    await settle();
    if (polls === 2) setLeader(setup, OTHER);
    setup.clock.advance(50);
  }
  await outcome;
});

test("a renewal clears a checkpoint that is still on its way through the log", async () => {
  const setup = setUp({}, { hasCheckpoints: true });
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 3600n } });
  setLeader(setup);
  setup.clock.advance(300_000);
  await setup.requests.renew(7n, INTERNAL_CONTEXT);
  expect(setup.proposed.map(({ leaseCheckpoint }) => leaseCheckpoint?.checkpoints?.[0]?.remainingTTL)).toEqual([
    3301n,
    0n,
  ]);
});

test("each lease of a batch gets its own result, without a read index or a log entry", async () => {
  const setup = setUp({}, { hasCheckpoints: true, catchUp: () => new Promise(() => undefined) });
  for (const [ID, TTL] of [
    [1n, 100n],
    [2n, 5n],
    [3n, 1000n],
  ])
    setup.machine.apply({ leaseGrant: { ID, TTL } });
  setup.machine.apply({ leaseCheckpoint: { checkpoints: [{ ID: 3n, remainingTTL: 500n }] } });
  setLeader(setup);
  setup.clock.advance(7000);
  const results = await setup.requests.renewBatchAsLeader([1n, 2n, 3n, 4n], INTERNAL_CONTEXT);
  expect(results).toEqual([100, "expired", "left-out", "left-out"]);
});

test("a batch waits for a quorum outside the renewal window", async () => {
  const confirmation = Object.assign(new FakeConfirmation(), { ageMs: 1500, confirm: () => new Promise(() => {}) });
  const setup = setUp({}, { leadership: new TestLeadership(confirmation) });
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setLeader(setup);
  const results = setup.requests.renewBatchAsLeader([8n, 7n], INTERNAL_CONTEXT);
  expect(await Promise.race([results, settle().then(() => "waits")])).toBe("waits");
});

test("thousands of renewals that wait for a leader share one timer, and continue as soon as there is one", async () => {
  const setup = setUp({ renewLeases: async (_urls, ids) => ids.map(() => 10) });
  const after = vi.spyOn(setup.clock, "after");
  const renewals = Array.from({ length: 3000 }, (_, id) => setup.requests.renew(BigInt(id), INTERNAL_CONTEXT));
  await settle();
  expect(after).toHaveBeenCalledTimes(1);
  setLeader(setup, OTHER);
  expect(new Set(await Promise.all(renewals))).toEqual(new Set([10]));
});

test("a renewal of an expired lease on the leader checks twice a second until the revocation", async () => {
  const setup = setUp();
  setup.machine.apply({ leaseGrant: { ID: 7n, TTL: 10n } });
  setLeader(setup);
  setup.clock.advance(60_000);
  const renew = vi.spyOn(setup.machine.machine.lessor, "renew");
  const outcome = expect(setup.requests.renew(7n, INTERNAL_CONTEXT)).rejects.toThrow("lease-not-found");
  for (let passedMs = 0; passedMs < 1000; passedMs += 50) {
    await settle();
    if (passedMs === 950) setup.machine.apply({ leaseRevoke: { ID: 7n } });
    setup.clock.advance(50);
  }
  await outcome;
  expect(renew).toHaveBeenCalledTimes(3);
});
