import { expect, test } from "vitest";
import { entrySize } from "#/server/lib/proto/raft-codec.ts";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import { PackedEntries } from "#/server/consensus/raft/packed-entries.ts";

const FIRST = 1000;
const entryAt = (index, bytes) => ({ type: EntryType.Normal, term: 1, index, data: new Uint8Array(bytes) });

function pack(count, bytes) {
  const packed = new PackedEntries();
  const entries = Array.from({ length: count }, (_, offset) => entryAt(FIRST + offset, bytes));
  for (const entry of entries) packed.push(entry);
  return { packed, entries, read: (maxSize = Infinity) => packed.entries(FIRST, FIRST + count, maxSize) };
}

test.each([
  [1, [512, 512, 76]],
  [1024, [...Array(17).fill(64), 12]],
])("entries of %i bytes fill one page before they begin the next", (bytes, counts) => {
  // The entries of one page come from one copy.
  const pages = Map.groupBy(pack(1100, bytes).read(), ({ data }) => data.buffer);
  expect([...pages.values()].map(({ length }) => length)).toEqual(counts);
});

test.each([0, 1, 511, 512, 513])("a read ends with the first entry beyond a limit of %i entries", (count) => {
  const { read, entries } = pack(1100, 10);
  const limit = count * entrySize(entries[0]);
  expect([read(limit).length, read(limit + 1).length]).toEqual([count + 1, count + 1]);
});

test.each([
  [8192, false],
  [8193, true],
])("an entry of %i bytes is kept without a copy: %s", (bytes, isSame) => {
  const { read, entries } = pack(1, bytes);
  expect(read()[0] === entries[0]).toBe(isSame);
});

test("a large entry is released when it is discarded, even if its page stays in use", () => {
  const { packed } = pack(3, 9000);
  packed.dropUpTo(FIRST + 1);
  expect([0, 1, 2].map((offset) => packed.dataBytes(FIRST + offset))).toEqual([0, 0, 9000]);
});
