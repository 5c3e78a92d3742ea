import { expect, test } from "vitest";
import { entriesAfter } from "#/server/member/data-dir/salvage/entries-after.ts";
import { Wal } from "#/server/storage/wal/wal.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { puts, VOTERS } from "../conversion/conversion-host.ts";

/** Reads from a WAL that has entries 1 to 4 of term 2, and then the append `last`. */
async function indexesAfter(position, last = {}) {
  const disk = new SimulatedDisk();
  const wal = await Wal.create(disk, "/wal", { metadata: Uint8Array.of(1), segmentBytes: 4096 });
  await wal.append({ entries: puts(1, 4, 2), hardState: { term: 2, vote: 0n, commit: 3 }, sync: true });
  await wal.append({ entries: [], ...last, sync: true });
  await wal.close();
  return (await entriesAfter(disk, "/wal", { term: 2, isFreshSnapshot: false, ...position })).map(({ index }) => index);
}

test.each([
  ["the later entries, committed or not", { index: 2 }, [3, 4]],
  ["no entry if it has applied them all", { index: 4 }, []],
  ["no entry if it is a snapshot beyond the WAL", { index: 5, isFreshSnapshot: true }, []],
  ["no entry that its snapshot has replaced", { index: 2, term: 3, isFreshSnapshot: true }, []],
])("a store gets %s", async (_, position, indexes) => {
  expect(await indexesAfter(position)).toEqual(indexes);
});

test.each([
  ["ends before the store", 5, {}],
  ["lacks a committed entry", 2, { hardState: { term: 2, vote: 0n, commit: 5 } }],
  ["has a later snapshot", 2, { snapshot: { index: 9, term: 2, confState: VOTERS } }],
])("a WAL that %s is refused", async (_, index, last) => {
  await expect(indexesAfter({ index }, last)).rejects.toThrow("the entries after 4 are lost");
});

test("a missing WAL is refused", async () => {
  const position = { index: 1, term: 1, isFreshSnapshot: true };
  await expect(entriesAfter(new SimulatedDisk(), "/wal", position)).rejects.toThrow("no segment found");
});
