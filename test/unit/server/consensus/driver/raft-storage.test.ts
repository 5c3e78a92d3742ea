import { expect, test } from "vitest";
import { buildInMemoryLog } from "#/server/consensus/driver/raft-storage.ts";
import { EntryType } from "#/server/lib/proto/raft-message.ts";

const entries = [1, 2, 3].map((index) => ({ type: EntryType.Normal, term: 1, index, data: Uint8Array.of(index) }));
const recover = (commit) => buildInMemoryLog({ entries, hardState: { term: 1, vote: 0n, commit }, appliedIndex: 2 });

test("a start packs the applied entries, and keeps the others as they are", () => {
  const read = recover(2).entries(1, 4, Infinity);
  expect([read, read.map((entry) => entries.includes(entry))]).toEqual([entries, [false, false, true]]);
});

test.each([
  [1, 2],
  [3, 3],
])("applied entries count as committed: with commit index %i in the WAL, a start has %i", (stored, expected) => {
  expect(recover(stored).initialState().hardState.commit).toBe(expected);
});
