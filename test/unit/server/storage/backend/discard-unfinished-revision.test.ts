import { expect, test } from "vitest";
import { ALL_BUCKETS, bucketKey, PRIVATE_ROWS } from "#/server/storage/backend/buckets.ts";
import { uint64Bytes } from "#/server/storage/backend/uint64.ts";
import { discardUnfinishedRevision } from "#/server/storage/backend/discard-unfinished-revision.ts";
import { recordKey, rowsOf } from "../checksums/checked-store.ts";
import { StoreMachine } from "../value-files/store-machine.ts";

const MARKER = { key: bucketKey("private", PRIVATE_ROWS.unfinishedRevision), value: uint64Bytes(3) };
const records = (main, count) =>
  Array.from({ length: count }, (_, sub) => ({ key: recordKey(main, sub), value: Uint8Array.of(main) }));

test.each([0, 3, 5200])("%i records of an unfinished revision go, and can be written again", async (count) => {
  const machine = new StoreMachine();
  const store = await machine.open({ onFailure: undefined });
  await store.write(records(2, 7), { sync: true });
  const before = await rowsOf(store, ALL_BUCKETS);
  await store.write([MARKER, ...records(3, count)], { sync: true });
  expect([await discardUnfinishedRevision(store), await discardUnfinishedRevision(store)]).toEqual([3, undefined]);
  const reopened = await machine.open({ onFailure: undefined });
  expect(await rowsOf(reopened, ALL_BUCKETS)).toEqual(before);
  await reopened.write(records(3, 50), { sync: true });
  expect(await rowsOf(reopened, ALL_BUCKETS)).toHaveLength(57);
});
