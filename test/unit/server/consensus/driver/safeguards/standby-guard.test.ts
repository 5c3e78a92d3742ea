import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { StandbyGuard } from "#/server/consensus/driver/safeguards/standby-guard.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const COMMIT = 10;
const TICK_MS = 100;
const ELECTION_TICKS = 5;

const terms = (fingerprint, lastIndex) => ({
  base: { index: 1, term: 1 },
  starts: [{ index: 2, term: 2, fingerprint }],
  lastIndex,
});
/** The logs of voters, as they relate to the standby's. */
const LOGS = {
  same: terms(7, COMMIT),
  shorter: terms(7, COMMIT - 1),
  other: terms(8, COMMIT),
  compacted: { base: { index: 20, term: 2 }, starts: [], lastIndex: 20 },
};

/** Creates a member of a standby without a leader. The voters have the IDs from 1 on, and the logs with these names. */
function standbyOf(logs, { isFound = false, isStandby = true } = {}) {
  const incoming = new Set(logs.map((_, n) => BigInt(n + 1)));
  const raft = {
    leader: 0n,
    commit: COMMIT,
    lastEntryId: { index: COMMIT, term: 2 },
    termAt: () => undefined,
    basicStatus: () => ({ leader: raft.leader }),
    status: () => ({ id: 9n, configuration: { incoming, outgoing: new Set() } }),
  };
  const divergence = {
    isFound,
    record: vi.fn(() => (divergence.isFound = true)),
    clear: () => (divergence.isFound = false),
  };
  const fetchHistory = vi.fn(async (memberId) => {
    const name = logs[Number(memberId) - 1];
    if (name === "silent") throw new Error("no response");
    return { memberId, terms: LOGS[name], commit: LOGS[name].lastIndex, lastIndex: LOGS[name].lastIndex };
  });
  const [clock, logger] = [new ManualClock(), { info: vi.fn(), error: vi.fn() }];
  const guard = new StandbyGuard({
    selfId: 9n,
    raft,
    client: { isStandby: () => isStandby, appliedTerms: () => LOGS.same, divergence },
    fetchHistory,
    clock,
    tickMs: TICK_MS,
    electionTicks: ELECTION_TICKS,
    logger,
    onFailure: expect.unreachable,
  });
  const tick = async (count = 1) => {
    for (let n = 0; n < count; n++) {
      guard.tick();
      await nextIteration();
    }
  };
  const acceptsLeader = async () => {
    const deliver = vi.fn();
    guard.offer({ type: MessageType.Heartbeat, from: 1n, term: 3 }, deliver);
    await nextIteration();
    return deliver.mock.calls.length === 1;
  };
  return { guard, raft, divergence, fetchHistory, clock, logger, tick, acceptsLeader };
}

test.each([
  [["other", "other", "same"], true],
  [["other", "same", "same"], false],
  [["other", "silent", "silent"], true],
  [["other", "silent", "same"], false],
  [["shorter", "shorter", "shorter"], true],
  [["shorter", "shorter", "silent"], false],
  [["silent", "silent", "silent"], false],
  [[], false],
])("voters with the logs %j have lost the standby's entries: %s", async (logs, isLost) => {
  const { divergence, logger, tick } = standbyOf(logs);
  await tick(ELECTION_TICKS + 1);
  expect(divergence.record.mock.calls).toEqual(isLost ? [[COMMIT], [COMMIT]] : []);
  expect([logger.error.mock.calls.length, logger.info.mock.calls.length]).toEqual([Number(isLost), 0]);
});

test.each([
  [["silent", "shorter", "same"], ["3"]],
  [["silent", "shorter", "compacted"], []],
  [["other", "other", "same"], []],
])("a divergence ends only if a voter proves that it has the entries: %j", async (logs, witnesses) => {
  const { divergence, logger, tick } = standbyOf(logs, { isFound: true });
  await tick();
  expect(divergence.isFound).toBe(witnesses.length === 0);
  expect(logger.info.mock.calls.map(([, fields]) => fields["remote-peer-id"])).toEqual(witnesses);
});

test.each([
  ["a leader appears", ({ raft }) => (raft.leader = 1n)],
  ["more entries are committed", ({ raft }) => raft.commit++],
  ["the member stops", ({ guard }) => guard.stop()],
])("the voters' responses prove nothing if %s in the meantime", async (_, change) => {
  const standby = standbyOf(["shorter"]);
  const polled = standby.tick();
  change(standby);
  await polled;
  expect(standby.divergence.isFound).toBe(false);
});

test("a standby asks the voters once per election timeout, and only while it has no leader", async () => {
  const { raft, fetchHistory, tick } = standbyOf(["same"]);
  await tick(ELECTION_TICKS);
  expect(fetchHistory).toHaveBeenCalledTimes(1);
  await tick();
  raft.leader = 1n;
  await tick(2 * ELECTION_TICKS);
  expect(fetchHistory).toHaveBeenCalledTimes(2);
});

test.each([
  ["same", {}, true],
  ["same", { isFound: true }, true],
  ["shorter", {}, false],
  ["other", {}, false],
  ["other", { isStandby: false }, true],
  ["other", { isStandby: false, isFound: true }, false],
  ["silent", {}, false],
  ["compacted", {}, true],
  ["compacted", { isFound: true }, false],
])("a leader whose log is %s is accepted with %o: %s", async (log, state, isAccepted) => {
  const { divergence, acceptsLeader } = standbyOf([log], state);
  expect(await acceptsLeader()).toBe(isAccepted);
  expect(divergence.isFound).toBe(state.isFound === true && !isAccepted);
});

test("a leader is compared again after a restart, and three ticks after a refusal", async () => {
  const logs = ["same"];
  const { guard, clock, acceptsLeader } = standbyOf(logs);
  await acceptsLeader();
  logs[0] = "other";
  guard.onPeerProcess(2n);
  expect(await acceptsLeader()).toBe(true);
  guard.onPeerProcess(1n);
  expect(await acceptsLeader()).toBe(false);
  logs[0] = "same";
  clock.advance(3 * TICK_MS - 1);
  expect(await acceptsLeader()).toBe(false);
  clock.advance(1);
  expect(await acceptsLeader()).toBe(true);
});

test("a standby compares at most 32 peers at a time, and keeps at most 256 messages for each", async () => {
  const { guard, fetchHistory } = standbyOf(["same"]);
  const deliver = vi.fn();
  for (let i = 0; i < 300; i++) guard.offer({ type: MessageType.Heartbeat, from: 1n, term: 3 }, deliver);
  for (let from = 2n; from < 50n; from++) guard.offer({ type: MessageType.Heartbeat, from, term: 3 }, deliver);
  await nextIteration();
  expect([fetchHistory.mock.calls.length, deliver.mock.calls.length]).toEqual([32, 256]);
});

test.each([
  ["the leader's process is replaced", (guard) => guard.onPeerProcess(1n)],
  ["the member stops", (guard) => guard.stop()],
])("a leader's matching log admits no message if %s during the comparison", async (_, change) => {
  const { guard, acceptsLeader } = standbyOf(["same"]);
  const isAccepted = acceptsLeader();
  change(guard);
  expect(await isAccepted).toBe(false);
});

test("a standby compares an accepted leader's log again in a new term, and refuses it if it has changed", async () => {
  const logs = ["same"];
  const { guard, acceptsLeader } = standbyOf(logs);
  expect(await acceptsLeader()).toBe(true);
  logs[0] = "other";
  const deliver = vi.fn();
  guard.offer({ type: MessageType.Heartbeat, from: 1n, term: 4 }, deliver);
  await nextIteration();
  expect(deliver).not.toHaveBeenCalled();
});

const refuses = (isStandby, history) => standbyOf([], { isStandby }).guard.refusesSnapshot(history);

test("a standby refuses a snapshot without a history, which any other member accepts", () => {
  expect([refuses(true, LOGS.same), refuses(true, undefined), refuses(false, undefined)]).toEqual([false, true, false]);
});
