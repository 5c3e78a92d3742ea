import { expect, test } from "vitest";
import { recordsOf } from "../../../server/mvcc/fetching.ts";

test("a record that is remembered does not keep what was fetched with it", () => {
  const remembered: Uint8Array[] = [];
  const cache = { record: () => undefined, remember: (_: unknown, record: Uint8Array) => void remembered.push(record) };
  const read = recordsOf(
    cache,
    [1, 2].map((main) => ({ main, sub: 0, isTombstone: false })),
  );
  read.next();
  const together = Uint8Array.of(1, 2, 3);
  read.next([together.subarray(0, 1), together.subarray(1)]);
  expect(remembered.map(({ buffer }) => [...new Uint8Array(buffer)])).toEqual([[1], [2, 3]]);
});
