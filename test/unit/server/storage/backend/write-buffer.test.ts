import { expect, test } from "vitest";
import {
  BUCKETS,
  bucketKey,
  bucketRange,
  META,
  PRIVATE_BUCKET,
  splitBucketKey,
} from "#/server/storage/backend/buckets.ts";
import { confStateJson, parseConfState } from "#/server/storage/backend/conf-state-json.ts";
import { WriteBuffer } from "#/server/storage/backend/write-buffer.ts";
import { compareBytes } from "#/server/lib/base/bytes.ts";
import { rowKey } from "#/server/storage/backend/revision.ts";
import { RevisionRows } from "#/server/storage/backend/revision-rows.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";

const text = (value: string): Uint8Array => new TextEncoder().encode(value);
/** The log position for `seal`, which closes the buffered writes into a batch that is then flushed to the store. */
const POSITION = { index: 7, term: 3, confState: undefined };

function putRevision(buffer: WriteBuffer, main: number, sub = 0): void {
  buffer.putRevision({ main, sub, isTombstone: false }, text(`${main}/${sub}`));
}

test("store keys sort by bucket name, and the rows that belong to no etcd bucket sort first", () => {
  const keys = BUCKETS.map((bucket) => bucketKey(bucket, text("k")));
  expect(keys.toSorted(compareBytes)).toEqual(keys);
  expect([...BUCKETS].toSorted()).toEqual(BUCKETS);
  expect(compareBytes(bucketKey(PRIVATE_BUCKET, text("k")), keys[0]!)).toBeLessThan(0);
  for (const bucket of [PRIVATE_BUCKET, ...BUCKETS] as const) {
    const key = bucketKey(bucket, text("k"));
    const { from, to } = bucketRange(bucket);
    expect(splitBucketKey(key)).toEqual({ bucket, key: text("k") });
    expect([compareBytes(from, key) < 0, compareBytes(key, to!) < 0]).toEqual([true, true]);
  }
});

test("sealed writes stay readable until they are flushed, and later writes override them", () => {
  const buffer = new WriteBuffer();
  buffer.put("members", text("a"), text("1"));
  buffer.put("members", text("b"), text("1"));
  putRevision(buffer, 2);
  runToCompletion(buffer.seal(POSITION));
  buffer.put("members", text("a"), text("2"));
  buffer.delete("members", text("b"));
  putRevision(buffer, 3);
  expect(buffer.get("members", text("a"))).toEqual(text("2"));
  expect(buffer.get("members", text("b"))).toBe("deleted");
  expect(buffer.getRevision(2, 0)).toEqual(text("2/0"));
  buffer.onFlushed();
  expect(buffer.getRevision(2, 0)).toBeUndefined();
  expect(buffer.getRevision(3, 0)).toEqual(text("3/0"));
  expect(buffer.get("members", text("b"))).toBe("deleted");
  expect(buffer.get("members", text("c"))).toBeUndefined();
});

test("a batch contains the rows, the deletions and the resulting log position", () => {
  const buffer = new WriteBuffer();
  putRevision(buffer, 2);
  putRevision(buffer, 3);
  buffer.delete("lease", text("x"));
  buffer.deleteRevision(2, 0, rowKey({ main: 2, sub: 0, isTombstone: false }));
  buffer.deleteRevision(1, 0, rowKey({ main: 1, sub: 0, isTombstone: false }));
  const operations = runToCompletion(buffer.seal(POSITION));
  const written = operations.map(({ key, value }) => [splitBucketKey(key).bucket, value === undefined]);
  expect(written).toEqual([
    ["key", false],
    ["lease", true],
    ["key", true],
    ["meta", false],
    ["meta", false],
  ]);
  expect(operations.find(({ key }) => compareBytes(key, bucketKey("meta", META.consistentIndex)) === 0)?.value).toEqual(
    Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 7),
  );
  expect(() => runToCompletion(buffer.seal(POSITION))).toThrow("one batch is written at a time");
});

test("revisionRows returns sealed and unsealed rows in order, without the deleted ones", () => {
  const buffer = new WriteBuffer();
  for (const main of [2, 3, 4]) putRevision(buffer, main);
  runToCompletion(buffer.seal(POSITION));
  putRevision(buffer, 5, 0);
  putRevision(buffer, 5, 1);
  putRevision(buffer, 6);
  buffer.deleteRevision(6, 0, rowKey({ main: 6, sub: 0, isTombstone: false }));
  const values = (first: number, limit?: number, last = Infinity): string[] =>
    buffer.revisionRows(first, last, limit).map(([, value]) => new TextDecoder().decode(value));
  expect(values(3)).toEqual(["3/0", "4/0", "5/0", "5/1"]);
  expect(values(3, 3)).toEqual(["3/0", "4/0", "5/0"]);
  expect(values(3, Infinity, 4)).toEqual(["3/0", "4/0"]);
  expect(values(7)).toEqual([]);
});

test("the Raft configuration is written in etcd's format, including IDs above 2^53", () => {
  const state = {
    voters: [11447984690041019007n],
    learners: [],
    votersOutgoing: [1n, 2n],
    learnersNext: [],
    autoLeave: true,
  };
  const row = confStateJson(state);
  expect(new TextDecoder().decode(row)).toBe(
    '{"voters":[11447984690041019007],"voters_outgoing":[1,2],"auto_leave":true}',
  );
  expect(parseConfState(row)).toEqual(state);
});

test.each([
  [0, 10_000],
  [3, 10_000],
  [10_000, 3],
])(
  "after %d records, adding %d in bulk gives the same batch as adding them one by one, and sealing runs in time slices",
  (existingCount, count) => {
    const [single, bulk, rows] = [new WriteBuffer(), new WriteBuffer(), new RevisionRows()];
    for (const buffer of [single, bulk]) for (let sub = 0; sub < existingCount; sub++) putRevision(buffer, 2, sub);
    for (let sub = 0; sub < count; sub++) {
      putRevision(single, 3, sub);
      rows.append({ main: 3, sub, isTombstone: false }, text(`3/${sub}`));
    }
    bulk.putRevisions(rows);
    expect([bulk.bytes, bulk.getRevision(3, 2)]).toEqual([single.bytes, text("3/2")]);
    const sealing = bulk.seal(POSITION);
    expect(sealing.next().done).toBe(false);
    putRevision(bulk, 4);
    expect(runToCompletion(sealing)).toEqual(runToCompletion(single.seal(POSITION)));
  },
);
