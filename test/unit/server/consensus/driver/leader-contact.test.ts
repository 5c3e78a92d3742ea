import { describe, expect, test } from "vitest";
import { LeaderContact } from "#/server/consensus/driver/leader-contact.ts";
import { Leadership } from "#/server/consensus/driver/leadership.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { emptyConfiguration } from "#/server/consensus/raft/configuration.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { FakeConfirmation } from "#/test/support/members/test-leadership.ts";

const TERM = 5;
const configuration = { ...emptyConfiguration, incoming: new Set([1n, 2n, 3n]), learners: new Set([4n]) };

/** Member 1 of three voters and a learner. It has heard nothing for ten ticks. */
function setUp(leader) {
  const leadership = new Leadership({ onPause: () => undefined }, new FakeConfirmation());
  const contact = new LeaderContact(1n, leadership);
  const elect = (id, term = TERM) => leadership.update(id, id === 1n, 0, term);
  const tick = (count) => {
    for (let i = 0; i < count; i++) contact.tick(configuration);
  };
  const receive = (type, from, fields = {}) =>
    contact.onMessage(makeMessage({ type: MessageType[type], from, to: 1n, term: TERM, ...fields }));
  elect(leader);
  tick(10);
  return { contact, elect, tick, receive, reportTargets: () => contact.lossReports(configuration).map(({ to }) => to) };
}

describe("a follower", () => {
  test.each([
    ["App", 2n, 0],
    ["Heartbeat", 2n, 0],
    ["ReadIndexResp", 2n, 0],
    ["PreVote", 2n, 10],
    ["App", 3n, 10],
    ["Heartbeat", 3n, 10],
  ])("of member 2 that gets %s from member %i has then been without contact for %i ticks", (type, from, ticks) => {
    const { contact, receive } = setUp(2n);
    receive(type, from);
    expect(contact.silentTicks).toBe(ticks);
  });

  test.each([
    ["HeartbeatResp", 3n, false, true],
    ["PreVote", 3n, false, true],
    ["PreVoteResp", 3n, false, true],
    ["Vote", 3n, false, true],
    ["VoteResp", 3n, false, true],
    ["PreVoteResp", 3n, true, false],
    ["AppResp", 3n, false, false],
    ["HeartbeatResp", 4n, false, false],
  ])("that gets %s from member %i (rejection: %s) knows of a quorum's loss: %s", (type, from, reject, isShared) => {
    const { contact, receive } = setUp(2n);
    receive(type, from, { reject });
    expect(contact.isLossShared(configuration, 3)).toBe(isShared);
  });

  test("counts a report for the given number of ticks, and never as contact with its leader", () => {
    const { contact, receive, tick } = setUp(2n);
    const state = () => [contact.isLossShared(configuration, 3), contact.hasHeardFrom(3n, 3), contact.silentTicks];
    receive("HeartbeatResp", 3n);
    tick(3);
    expect(state()).toEqual([true, true, 13]);
    tick(1);
    expect(state()).toEqual([false, false, 14]);
  });

  test("forgets the silence and the reports when it gets a new leader, but not when it loses one", () => {
    const { contact, receive, elect } = setUp(2n);
    receive("HeartbeatResp", 3n);
    elect(0n);
    expect([contact.silentTicks, contact.hasHeardFrom(3n, 3)]).toEqual([10, true]);
    elect(3n, TERM + 1);
    expect([contact.silentTicks, contact.hasHeardFrom(3n, 3)]).toEqual([0, false]);
  });

  test("reports its loss in the lost leader's term, to every other member but that leader", () => {
    const { contact, elect } = setUp(2n);
    elect(0n, TERM + 1);
    const report = { type: MessageType.HeartbeatResp, from: 1n, term: TERM };
    expect(contact.lossReports(configuration)).toEqual([3n, 4n].map((to) => makeMessage({ ...report, to })));
  });

  test.each([
    ["its own report", "HeartbeatResp", 2n, TERM, [2n, 3n, 4n]],
    ["its report of an earlier term", "HeartbeatResp", 2n, TERM - 1, [3n, 4n]],
    ["its vote", "PreVoteResp", 2n, TERM, [3n, 4n]],
    ["another member's report", "HeartbeatResp", 3n, TERM, [3n, 4n]],
  ])("reports to the lost leader only once that has stepped down: %s", (_, type, from, term, targets) => {
    const { receive, elect, reportTargets } = setUp(2n);
    receive(type, from, { term });
    expect(reportTargets()).toEqual(targets);
    elect(3n, TERM + 1);
    expect(reportTargets()).toEqual([2n, 4n]);
  });

  test.each([
    [256, true],
    [257, false],
  ])("with reports from %i senders keeps them: %s", (senders, isKept) => {
    const { contact, receive, tick } = setUp(2n);
    for (let i = 0; i < senders; i++) receive("PreVote", BigInt(100 + i));
    tick(1);
    expect(contact.hasHeardFrom(100n, 3)).toBe(isKept);
  });

  test("reports nothing before its first leader", () => {
    expect(setUp(0n).reportTargets()).toEqual([]);
  });
});

describe("a leader", () => {
  test.each([
    ["HeartbeatResp", 2n, TERM, 1],
    ["AppResp", 2n, TERM, 1],
    ["Vote", 2n, TERM + 1, 1],
    ["PreVote", 2n, TERM + 1, 11],
    ["AppResp", 2n, TERM - 1, 11],
    ["AppResp", 4n, TERM, 11],
  ])("that gets %s from member %i in term %i has lacked a quorum for %i ticks", (type, from, term, ticks) => {
    const { contact, receive, tick } = setUp(1n);
    receive(type, from, { term });
    tick(1);
    expect(contact.silentTicks).toBe(ticks);
  });

  test("takes no response for a report, and sends none", () => {
    const { contact, receive, reportTargets } = setUp(1n);
    receive("HeartbeatResp", 2n);
    expect([contact.isLossShared(configuration, 3), reportTargets()]).toEqual([false, []]);
  });
});
