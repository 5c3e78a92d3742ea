import { expect, test } from "vitest";
import { AppendWindow, appendWindowBytes } from "#/server/consensus/driver/append-window.ts";
import { EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";

const MIB = 1024 * 1024;

/** A follower with a window of 32 MiB, whose leader sends appends of 1 MiB. */
function setUp() {
  const position = { commit: 0, applied: 0, stableIndex: 0, lastEntryId: { index: 0, term: 1 } };
  const window = new AppendWindow(position, 32 * MIB);
  const data = new Uint8Array(MIB);
  const step = ({ index, commit }) => {
    if (index !== position.lastEntryId.index) return;
    position.lastEntryId = { index: index + 1, term: 1 };
    position.commit = Math.min(commit, index + 1);
  };
  const send = (count, commitOf) => {
    for (let index = 0; index < count; index++) {
      const entries = [{ type: EntryType.Normal, term: 1, index: index + 1, data }];
      window.offer(makeMessage({ type: MessageType.App, to: 1n, index, entries, commit: commitOf(index) }), step);
    }
    return position.lastEntryId.index;
  };
  const advance = (change) => {
    Object.assign(position, change);
    window.release();
    return position.lastEntryId.index;
  };
  return { send, advance };
}

test("a follower that catches up accepts entries only as fast as it applies them", () => {
  const { send, advance } = setUp();
  expect(send(50, () => 1000)).toBe(16);
  expect(advance({ stableIndex: 16 })).toBe(16);
  expect(advance({ applied: 4 })).toBe(20);
});

test("a follower with a slow disk or store accepts a window of new entries, and drops what exceeds its queue", () => {
  const { send, advance } = setUp();
  expect(send(500, (index) => index)).toBe(32);
  expect(advance({ stableIndex: 32, applied: 30 })).toBe(62);
  expect(advance({ stableIndex: 62, applied: 60 })).toBe(92);
  expect(advance({ stableIndex: 92, applied: 90 })).toBe(96);
});

test("a full window of uncommitted entries does not keep out the append that commits them", () => {
  const { send, advance } = setUp();
  expect(send(40, () => 0)).toBe(32);
  expect(advance({ stableIndex: 32 })).toBe(33);
});

test.each([
  [4, 16],
  [16, 32],
  [Infinity, 64],
])("a log of %d MiB has a window of %d MiB", (log, window) => {
  expect(appendWindowBytes(log * MIB)).toBe(window * MIB);
});
