import { expect, test, vi } from "vitest";
import { CatchUpWindow } from "../../../server/consensus/catch-up-window.ts";
import { EntryType, MessageType, type Entry } from "../../../server/proto/raft-message.ts";
import { makeMessage } from "../../../server/raft/make-message.ts";

const ELECTION_TICKS = 10;
const MIB = new Uint8Array(1024 * 1024);

function entry(index: number, data = MIB): Entry {
  return { type: EntryType.Normal, term: 1, index, data };
}

/** A follower that has recovered this many unapplied entries, and whose Raft accepts every append. */
function follower(recoveredEntries = 0) {
  const raft = { commit: recoveredEntries, applied: 0, lastIndex: recoveredEntries };
  const recovered = { entries: Array.from({ length: recoveredEntries }, (_, i) => entry(i + 1)), appliedIndex: 0 };
  const warn = vi.fn();
  const window = new CatchUpWindow({ raft, recovered, electionTicks: ELECTION_TICKS, logger: { warn } });
  /** Offers appends, each with the commit index that `leaderCommit` gives for it. Returns the log's last index. */
  const flood = (count: number, leaderCommit = (index: number) => index, data = MIB): number => {
    for (let i = 0; i < count; i++) {
      const index = raft.lastIndex + 1;
      const fields = { type: MessageType.App, to: 1n, entries: [entry(index, data)], commit: leaderCommit(index) };
      window.offer(makeMessage(fields), ({ commit }) => void (raft.commit = Math.min(++raft.lastIndex, commit)));
    }
    return raft.lastIndex;
  };
  const tick = (count: number): void => {
    for (let i = 0; i < count; i++) window.tick();
  };
  return { raft, flood, tick, warn };
}

test("a lagging follower accepts entries only as fast as it applies them, until it has caught up", () => {
  const { raft, flood } = follower();
  expect(flood(16, () => 30)).toBe(16);
  expect(flood(10, () => 30)).toBe(16);
  raft.applied = 4;
  expect(flood(1, () => 30)).toBe(20);
  raft.applied = 20;
  expect(flood(100, (index) => Math.max(index, 30))).toBeGreaterThan(120);
});

test("a follower that keeps up with the leader's log, but applies slowly, holds at most 128 MiB", () => {
  expect(follower().flood(200)).toBe(128);
});

test.each([
  [ELECTION_TICKS - 1, 51],
  [ELECTION_TICKS, 16],
])("after %i ticks in which it applies nothing, a follower accepts %i MiB", (ticks, expected) => {
  const { flood, tick } = follower();
  flood(1);
  tick(ticks);
  expect(flood(50)).toBe(expected);
});

test("a stuck follower warns once, queues nothing, and accepts entries again when it applies one", () => {
  const { raft, flood, tick, warn } = follower();
  flood(1);
  tick(ELECTION_TICKS);
  flood(50);
  expect(warn).toHaveBeenCalledOnce();
  raft.applied = 1;
  tick(1);
  expect(flood(1)).toBe(17);
});

test("the entries from before a restart count, and so do entries without data", () => {
  const { flood, tick } = follower(15);
  tick(ELECTION_TICKS);
  expect(flood(10_000, undefined, new Uint8Array())).toBeLessThan(4200);
});

test("uncommitted entries do not count, because their commit may need another append", () => {
  const { flood, tick } = follower(1);
  tick(ELECTION_TICKS);
  expect(flood(200, () => 1)).toBe(201);
});
