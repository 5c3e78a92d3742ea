import { describe, expect, test } from "vitest";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { bytes, RawNodeGroup } from "./raw-node-group.ts";

/** A leader whose log ends at entry 2. The test plays follower 3, which has that entry. */
function setUp(options = {}, learners = []) {
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n], learners }, options);
  const leader = group.elect(1n);
  group.cutOff.add(3n);
  /** Returns what an action makes the leader send to the follower. An append is shown as the indexes of its entries. */
  const sentBy = (action) => {
    group.sent.length = 0;
    action();
    group.settle();
    return group.sent
      .filter(({ to }) => to === 3n)
      .map(({ type, entries }) => (type === MessageType.App ? entries.map(({ index }) => index) : type));
  };
  const respond = (type, fields = {}) =>
    sentBy(() => leader.step(makeMessage({ type: MessageType[type], from: 3n, to: 1n, term: 2, ...fields })));
  const propose = (count) =>
    sentBy(() => {
      for (let i = 0; i < count; i++) leader.propose([bytes("x")]);
    });
  const progress = () => leader.status().progress.get(3n);
  return { group, leader, sentBy, respond, propose, progress };
}

test("a leader sends no more entries than the window holds, and each acknowledgment frees its part", () => {
  const { propose, respond } = setUp({ maxInflightMessages: 2, maxSizePerMessage: 0 });
  expect(propose(6)).toEqual([[3], [4]]);
  expect(respond("HeartbeatResp")).toEqual([[]]);
  expect(respond("AppResp", { index: 3 })).toEqual([[5]]);
  expect(respond("AppResp", { index: 5 })).toEqual([[6], [7]]);
});

test.each([
  ["is up to date", 0, []],
  ["lacks an entry", 1, [[]]],
])("a heartbeat response causes an append only if the follower may need one: it %s", (_, proposals, expected) => {
  const { propose, respond } = setUp();
  propose(proposals);
  expect(respond("HeartbeatResp")).toEqual(expected);
});

test.each([
  ["a repeated acknowledgment", { index: 2 }, { match: 2, next: 6, state: "replicate" }, []],
  ["an acknowledgment beyond the log", { index: 6 }, { match: 2, next: 6, state: "replicate" }, []],
  ["the acknowledgment of its last entry", { index: 5 }, { match: 5, next: 6, state: "replicate" }, []],
  ["a rejection of an acknowledged entry", { index: 2, reject: true }, { match: 2, state: "replicate" }, []],
  ["a rejection of a later one", { index: 3, reject: true, rejectHint: 2 }, { match: 2, state: "probe" }, [[3, 4, 5]]],
])("a leader changes a follower's progress only for a response that is news: %s", (_, fields, expected, sent) => {
  const { propose, respond, progress } = setUp();
  propose(3);
  expect(respond("AppResp", fields)).toEqual(sent);
  expect(progress()).toMatchObject(expected);
});

test("a probe is repeated with each heartbeat response, and succeeds with the known match index", () => {
  const { leader, propose, respond, progress } = setUp();
  leader.reportUnreachable(3n);
  expect(respond("HeartbeatResp")).toEqual([[]]);
  expect([propose(2), respond("HeartbeatResp")]).toEqual([[[3]], [[3, 4]]]);
  expect([respond("AppResp", { index: 2 }), progress().state]).toEqual([[[3, 4]], "replicate"]);
});

test("a follower that is catching up gets no entries before a probe has found the end of its log", () => {
  const { leader, propose, respond } = setUp({ isCatchingUp: () => true });
  leader.reportUnreachable(3n);
  expect([propose(2), respond("AppResp", { index: 2 })]).toEqual([[[]], [[3, 4]]]);
});

function setUpBehind() {
  const member = setUp();
  member.propose(3);
  const storage = member.group.storages.get(1n);
  storage.createSnapshot(4, storage.snapshot().metadata.confState, undefined);
  storage.compact(4);
  member.leader.reportUnreachable(3n);
  return member;
}

describe("a follower whose next entry is compacted", () => {
  test("gets one snapshot, and only while it is active", () => {
    const { group, sentBy, propose, respond } = setUpBehind();
    sentBy(() => group.tick(1n, 10));
    expect([propose(1), respond("HeartbeatResp"), respond("HeartbeatResp")]).toEqual([[], [MessageType.Snap], []]);
  });

  test.each([
    [3, "snapshot", []],
    [4, "replicate", [[5]]],
  ])("that acknowledges entry %i during the transfer is in the state %s", (index, state, sent) => {
    const { respond, progress } = setUpBehind();
    respond("HeartbeatResp");
    expect([respond("AppResp", { index }), progress().state]).toEqual([sent, state]);
  });

  test.each([
    [true, [[5, 6]]],
    [false, [MessageType.Snap]],
  ])("gets nothing between the end of a transfer and its next response: delivered %s", (isDelivered, sent) => {
    const { leader, propose, respond } = setUpBehind();
    respond("HeartbeatResp");
    leader.reportSnapshot(3n, isDelivered);
    expect([propose(1), respond("HeartbeatResp")]).toEqual([[], sent]);
  });
});

describe("a transfer", () => {
  test("begins the target's campaign only once that has the whole log", () => {
    const { leader, sentBy, propose, respond } = setUp();
    propose(2);
    expect(sentBy(() => leader.transferLeader(3n))).toEqual([[]]);
    expect([respond("AppResp", { index: 3 }), respond("AppResp", { index: 4 })]).toEqual([
      [],
      [MessageType.TimeoutNow],
    ]);
  });

  test.each([
    ["the same target does not extend it", 3n, 3n, 0n],
    ["another voter replaces it", 2n, 2n, 2n],
    ["the leader cancels it", 1n, 0n, 0n],
    ["a learner is ignored", 4n, 3n, 0n],
  ])("lasts one election timeout, and a second one to %s", (_, target, atOnce, afterTimeout) => {
    const { group, leader } = setUp({ checkQuorum: false }, [4n]);
    leader.transferLeader(3n);
    group.tick(1n, 9);
    leader.transferLeader(target);
    expect(leader.basicStatus().leadTransferee).toBe(atOnce);
    group.tick(1n, 1);
    expect(leader.basicStatus().leadTransferee).toBe(afterTimeout);
  });
});
