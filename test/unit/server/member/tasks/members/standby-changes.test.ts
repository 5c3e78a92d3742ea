import { describe, expect, test, vi } from "vitest";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { ConfChangeType } from "#/server/lib/proto/raft-message.ts";
import { StandbyChanges } from "#/server/member/tasks/members/standby-changes.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const memberOf = (id, name, isStandby = false) => ({ id, name, peerUrls: [`m${id}`], isLearner: isStandby, isStandby });
const VOTERS = [memberOf(1n, "self"), memberOf(2n, "voter")];
const BOTH_SITES = [...VOTERS, memberOf(3n, "", true)];
const HASH = { revision: 9, hashRevision: 9, compactRevision: 4, hash: 1 };
const unreachable = () => Promise.reject(new Error("no response"));

/**
 * Member 1, which learns the members only when it catches up. `peers` replaces the responses of healthy peers, by their
 * URL. The cluster has had one switchover.
 */
function setUp(members, peers = {}, { hashes = [HASH], apply = () => undefined } = {}) {
  const membership = { members: [], switchovers: 0 };
  const healthy = {
    version: async () => ({ kvorum: "0.1.0" }),
    downgradeEnabled: async () => false,
    hashKv: async () => HASH,
  };
  const call = (name) => vi.fn(([url]) => ({ ...healthy, ...peers[url] })[name]());
  const calls = Object.fromEntries(Object.keys(healthy).map((name) => [name, call(name)]));
  const proposed = [];
  const run = async (request) => {
    await request.check();
    await request.prepare?.();
    apply(membership);
    proposed.push(request);
  };
  const standby = new StandbyChanges({
    selfId: 1n,
    calls,
    confChanges: { run },
    clock: new ManualClock(),
    replica: { machine: { membership, mvcc: { cachedHashes: () => hashes } } },
    electionTimeoutMs: 1000,
    catchUp: () => new Promise(setImmediate).then(() => Object.assign(membership, { members, switchovers: 1 })),
  });
  const outcomeOf = (promise) =>
    promise.then(
      () => (proposed.length > 0 ? "proposed" : "unchanged"),
      (error) => (error.detail ?? error.message).split(":")[0],
    );
  return { standby, calls, proposed, outcomeOf };
}

describe("a member is added to the standby", () => {
  const etcd = { version: async () => ({}) };

  test.each([
    ["all are ready", VOTERS, {}, "m9", "proposed"],
    ["a voter is down", VOTERS, { m2: { version: unreachable } }, "m9", "voter does not respond"],
    ["a voter is down, but the standby exists", BOTH_SITES, { m2: { version: unreachable } }, "m9", "proposed"],
    ["a member runs etcd", BOTH_SITES, { m3: etcd }, "m9", "member 3 runs etcd"],
    ["it has been added before", BOTH_SITES, {}, "m3", "unchanged"],
    ["a voter has its URL, which the state machine refuses", BOTH_SITES, {}, "m2", "proposed"],
  ])("only if every member can apply that: %s", async (_, members, peers, url, expected) => {
    const { standby, outcomeOf } = setUp(members, peers);
    expect(await outcomeOf(standby.add([url], INTERNAL_CONTEXT))).toBe(expected);
  });

  test("as a learner", async () => {
    const { standby, proposed } = setUp(VOTERS);
    const member = await standby.add(["b", "a"], INTERNAL_CONTEXT);
    expect(member).toMatchObject({ peerUrls: ["a", "b"], isLearner: true, isStandby: true });
    expect(proposed).toMatchObject([{ changes: [{ type: ConfChangeType.AddLearnerNode, nodeId: member.id }] }]);
  });
});

describe("a switchover", () => {
  test("swaps all members in one joint change, after it has asked every other member", async () => {
    const { standby, proposed, calls } = setUp(BOTH_SITES);
    await standby.switchOver(2, INTERNAL_CONTEXT);
    const { AddNode, AddLearnerNode } = ConfChangeType;
    const changes = [AddLearnerNode, AddLearnerNode, AddNode].map((type, i) => ({ type, nodeId: BigInt(i + 1) }));
    expect(proposed).toMatchObject([{ changes, isJoint: true }]);
    for (const { mock } of Object.values(calls)) expect(mock.calls.map(([[url]]) => url)).toEqual(["m2", "m3"]);
  });

  test.each([
    ["is down", { version: unreachable }, "member 3 does not respond"],
    ["runs etcd", { version: async () => ({}) }, "member 3 runs etcd"],
    ["lags", { downgradeEnabled: unreachable }, "member 3 is more than 1000 ms behind"],
    ["has another hash", { hashKv: async () => ({ ...HASH, hash: 2 }) }, "member 3 has other data at revision 9"],
    ["has hashed other revisions", { hashKv: async () => ({ ...HASH, hash: 2, compactRevision: 5 }) }, "proposed"],
    ["has no hash", { hashKv: unreachable }, "proposed"],
  ])("is refused if it could pause the writes or serve wrong data: a member %s", async (_, m3, expected) => {
    const { standby, outcomeOf } = setUp(BOTH_SITES, { m3 });
    expect(await outcomeOf(standby.switchOver(2, INTERNAL_CONTEXT))).toBe(expected);
  });

  test("compares no hashes before the first compaction", async () => {
    const { standby, outcomeOf, calls } = setUp(BOTH_SITES, {}, { hashes: [] });
    expect([await outcomeOf(standby.switchOver(2, INTERNAL_CONTEXT)), calls.hashKv.mock.calls]).toEqual([
      "proposed",
      [],
    ]);
  });

  test.each([
    [0, "the switchover's number must be above 1"],
    [1, "unchanged"],
    [2, "proposed"],
  ])("needs a new number, and may be repeated: %i", async (number, expected) => {
    const { standby, outcomeOf } = setUp(BOTH_SITES);
    expect(await outcomeOf(standby.switchOver(number, INTERNAL_CONTEXT))).toBe(expected);
  });

  test.each([
    ["standby-refused", 2, "unchanged"],
    ["standby-refused", 1, "the members have changed"],
    ["timeout", 2, "timeout"],
  ])("that fails with %s while the count of switchovers is %i ends as: %s", async (fault, switchovers, expected) => {
    const apply = (membership) => {
      membership.switchovers = switchovers;
      throw new DomainError(fault);
    };
    const { standby, outcomeOf } = setUp(BOTH_SITES, {}, { apply });
    expect(await outcomeOf(standby.switchOver(2, INTERNAL_CONTEXT))).toBe(expected);
  });
});
