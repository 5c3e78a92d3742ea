import { expect, test } from "vitest";
import { DeferredCommit } from "../../../server/consensus/deferred-commit.ts";
import { EntryType } from "../../../server/proto/raft-message.ts";
import { ManualClock } from "../../support/time/manual-clock.ts";

/** Appends and commits one entry at each of these times, and returns the times of the separate commit writes. */
function separateWrites(appendTimesMs: readonly number[]): number[] {
  const clock = new ManualClock();
  const writeTimesMs: number[] = [];
  let nowMs = 0;
  const wal = { append: async () => void writeTimesMs.push(nowMs) };
  const deferred = new DeferredCommit({ clock, wal, onFailure: () => undefined }, 0);
  for (let index = 1; nowMs < 100; nowMs++, clock.advance(1)) {
    if (!appendTimesMs.includes(nowMs)) continue;
    deferred.onAppend([{ type: EntryType.Normal, term: 1, index, data: undefined }]);
    deferred.tryDefer(index++ - 1);
  }
  return writeTimesMs;
}

test.each([
  { appends: [0], writes: [10] },
  { appends: [0, 7, 14, 21, 28], writes: [38] },
  { appends: [0, 15], writes: [10, 25] },
])("a commit index gets its own write only if no entry follows within 10 ms: $appends", ({ appends, writes }) => {
  expect(separateWrites(appends)).toEqual(writes);
});
