import { expect, test, vi } from "vitest";
import { DeferredCommit } from "#/server/consensus/driver/deferred-commit.ts";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** Appends and commits one entry at each of these times, and returns the times of the separate commit writes. */
function separateWrites(appendTimesMs: readonly number[]): number[] {
  const clock = new ManualClock();
  const writeTimesMs: number[] = [];
  let nowMs = 0;
  const wal = { append: async () => void writeTimesMs.push(nowMs) };
  const deferred = new DeferredCommit({ clock, wal, onFailure: () => undefined }, 0);
  for (let index = 1; nowMs < 2000; nowMs++, clock.advance(1)) {
    if (!appendTimesMs.includes(nowMs)) continue;
    deferred.onAppend([{ type: EntryType.Normal, term: 1, index, data: undefined }]);
    deferred.tryDefer(index++ - 1);
  }
  return writeTimesMs;
}

test.each([
  { appends: [0], writes: [500] },
  { appends: [0, 350, 700, 1199], writes: [1699] },
  { appends: [0, 501], writes: [500, 1001] },
])("a commit index gets its own write only if no entry follows within 500 ms: $appends", ({ appends, writes }) => {
  expect(separateWrites(appends)).toEqual(writes);
});

test("a flush writes only a commit index that is waiting, and only once", () => {
  const clock = new ManualClock();
  const wal = { append: vi.fn(async () => undefined) };
  const deferred = new DeferredCommit({ clock, wal, onFailure: () => undefined }, 0);
  deferred.flush();
  deferred.tryDefer(0);
  deferred.onAppend([{ type: EntryType.Normal, index: 1 }]);
  clock.advance(1000);
  expect(wal.append.mock.calls).toEqual([]);
  deferred.tryDefer(0);
  deferred.onAppend([]);
  deferred.flush();
  clock.advance(1000);
  expect(wal.append.mock.calls).toEqual([[{ entries: [], sync: false }]]);
});

test.each([
  ["the log at the start", 7, EntryType.Normal],
  ["an appended simple change", 0, EntryType.ConfChange],
  ["an appended joint change", 0, EntryType.ConfChangeV2],
])("a commit is deferred only after every entry that may change the members: %s", (_, lastIndex, type) => {
  const deferred = new DeferredCommit({ clock: new ManualClock() }, lastIndex);
  deferred.onAppend([
    { type, index: 7 },
    { type: EntryType.Normal, index: 8 },
  ]);
  expect([deferred.tryDefer(6), deferred.tryDefer(7)]).toEqual([false, true]);
});
