import { describe, expect, test, vi } from "vitest";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { PeerCallError } from "#/server/lib/ports/peer-call-error.ts";
import { MemberService } from "#/server/member/tasks/members/member-service.ts";
import { NodeStats } from "#/server/member/tasks/node-stats.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { TestLeadership } from "#/test/support/members/test-leadership.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const memberOf = (id, fields = {}) => ({ id, peerUrls: [`m${id}`], isLearner: false, ...fields });
const fault = (name) => new DomainError(name);

/** Member 1 of two voters, the learner 3 and the standby's member 4. */
function setUp(leader, others = []) {
  const members = [memberOf(1n), memberOf(2n), memberOf(3n, { isLearner: true }), ...others];
  const membership = { members, member: (id) => members.find((each) => each.id === id), isStandby: (id) => id === 4n };
  const [clock, leadership, stats] = [new ManualClock(), new TestLeadership(), new NodeStats()];
  leadership.update(leader, leader === 1n, 0);
  const calls = { promote: vi.fn(async () => []) };
  const changes = { promote: vi.fn(), add: vi.fn(async () => "added"), swapMembers: vi.fn() };
  const options = { clock, leadership, stats, calls, changes, replica: { machine: { membership } } };
  const service = new MemberService({ ...options, requestTimeoutMs: 300 });
  const promote = async (id, context = INTERNAL_CONTEXT) => {
    const outcome = service.promote(id, context).then(
      () => "done",
      ({ message }) => message,
    );
    for (let i = 0; i < 4; i++, clock.advance(100)) await new Promise(setImmediate);
    return outcome;
  };
  return { ...options, members, service, promote };
}

describe("a promotion", () => {
  test.each([
    ["on the leader", 1n, 3n, false, "done", 1, 0],
    ["on a follower", 2n, 3n, false, "done", 0, 1],
    ["without a leader", 0n, 3n, false, "timeout", 0, 0],
    ["of a standby's member", 1n, 4n, false, "standby-refused", 0, 0],
    ["whose client has left", 2n, 3n, true, "canceled", 0, 0],
  ])("runs once, and only on the leader: %s", async (_, leader, id, isCancelled, outcome, local, forwarded) => {
    const { promote, changes, calls, stats } = setUp(leader);
    expect(await promote(id, { isCancelled })).toBe(outcome);
    expect([changes.promote.mock.calls.length, stats.consensus.promotions]).toEqual([local, local]);
    expect(calls.promote).toHaveBeenCalledTimes(forwarded);
  });

  test.each([
    [fault("not-leader"), "timeout", [300, 200, 100]],
    [fault("timeout"), "timeout", [300, 200, 100]],
    [new PeerCallError("refused"), "timeout", [300, 200, 100]],
    [fault("learner-not-ready"), "learner-not-ready", [300]],
  ])("is forwarded again until its timeout, unless the leader rejects it: %s", async (error, outcome, timeoutsMs) => {
    const { promote, calls } = setUp(2n);
    calls.promote.mockRejectedValue(error);
    expect(await promote(3n)).toBe(outcome);
    expect(calls.promote.mock.calls).toEqual(timeoutsMs.map((timeoutMs) => [["m2"], 3n, timeoutMs, undefined]));
  });

  test.each([
    [fault("learner-not-ready"), [["learner-not-ready"]]],
    [fault("not-leader"), []],
    [new Error("bug"), []],
  ])("counts as failed only if the leader rejects it: %s", async (error, counted) => {
    const { promote, changes, stats } = setUp(1n);
    const onFailed = vi.spyOn(stats.consensus, "onPromotionFailed");
    changes.promote.mockRejectedValue(error);
    expect([await promote(3n), onFailed.mock.calls, stats.consensus.promotions]).toEqual([error.message, counted, 0]);
  });
});

const replace = ({ service }, id = 2n) => service.replace(id, ["new"], INTERNAL_CONTEXT);

describe("a replacement", () => {
  const successor = memberOf(5n, { isLearner: true, replaces: 2n });
  const promoted = { ...successor, isLearner: false };

  test.each([
    ["on a follower", 2n, 2n, "not-leader"],
    ["for a learner", 1n, 3n, "member-not-found"],
    ["for an unknown member", 1n, 9n, "member-not-found"],
  ])("is refused %s", async (_, leader, id, message) => {
    await expect(replace(setUp(leader), id)).rejects.toThrow(message);
  });

  test("first adds a learner", async () => {
    const member = setUp(1n);
    expect(await replace(member)).toEqual({ phase: "learner", successor: "added" });
    expect(member.changes.add.mock.calls).toEqual([[["new"], true, INTERNAL_CONTEXT, 2n]]);
  });

  test("then swaps the members once, however often it is repeated", async () => {
    const member = setUp(1n, [successor]);
    const { swapMembers, add } = member.changes;
    swapMembers.mockRejectedValueOnce(fault("learner-not-ready")).mockRejectedValueOnce(fault("not-capable"));
    swapMembers.mockImplementation(async () => (member.members[3] = promoted));
    expect(await replace(member)).toEqual({ phase: "learner", successor });
    await expect(replace(member)).rejects.toThrow("not-capable");
    for (let i = 0; i < 2; i++) expect(await replace(member)).toEqual({ phase: "replaced", successor: promoted });
    expect([swapMembers.mock.calls, add.mock.calls]).toEqual([
      Array.from({ length: 3 }, () => [5n, 2n, INTERNAL_CONTEXT]),
      [],
    ]);
  });
});
