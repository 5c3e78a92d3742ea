import { expect, test } from "vitest";
import { bucketKey, PRIVATE_ROWS } from "#/server/storage/backend/buckets.ts";
import { uint64Bytes } from "#/server/storage/backend/uint64.ts";
import { readGroups } from "#/server/storage/checksums/row-groups.ts";
import { discardUnfinishedRevision } from "#/server/storage/backend/discard-unfinished-revision.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { LIMITS, openChecked, recordKey, rowsOf } from "../checksums/checked-store.ts";

const MARKER = { key: bucketKey("private", PRIVATE_ROWS.unfinishedRevision), value: uint64Bytes(3) };
const records = (main, count) =>
  Array.from({ length: count }, (_, sub) => ({ key: recordKey(main, sub), value: Uint8Array.of(main) }));

test.each([0, 3, 5200])(
  "%i records of an unfinished revision go, and are then appended in groups of the usual size",
  async (count) => {
    const stored = new MemoryStore();
    const store = await openChecked(stored);
    await store.write(records(2, 7), { sync: true });
    const before = await rowsOf(store);
    await store.write([MARKER, ...records(3, count)], { sync: true });
    expect([await discardUnfinishedRevision(store), await discardUnfinishedRevision(store)]).toEqual([3, undefined]);
    const reopened = await openChecked(stored);
    expect(await rowsOf(reopened)).toEqual(before);
    await reopened.write(records(3, 50), { sync: true });
    expect(await rowsOf(reopened)).toHaveLength(57);
    const { list } = await readGroups(stored, "/store");
    expect(Math.max(...list.map((group) => group.count))).toBe(LIMITS.rows);
  },
);
