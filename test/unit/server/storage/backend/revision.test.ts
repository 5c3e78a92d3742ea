import * as fc from "fast-check";
import { expect, test } from "vitest";
import { compareBytes } from "#/server/lib/base/bytes.ts";
import { decodeRevision, encodeRevision, rowKey } from "#/server/storage/backend/revision.ts";

const revision = fc.record({ main: fc.maxSafeNat(), sub: fc.maxSafeNat(), isTombstone: fc.boolean() });

test("revisions round-trip through their row keys, which sort in revision order", async () => {
  await fc.assert(
    fc.property(revision, revision, (a, b) => {
      const [rowA, rowB] = [a, b].map((r) => encodeRevision(r.main, r.sub, r.isTombstone));
      expect(decodeRevision(rowA!)).toEqual(a);
      expect(decodeRevision(rowKey(b), 1)).toEqual(b);
      const order = Math.sign(a.main - b.main || a.sub - b.sub);
      if (order !== 0) expect(Math.sign(compareBytes(rowA!, rowB!))).toBe(order);
    }),
  );
});

test("row keys match etcd's format", () => {
  expect(Buffer.from(encodeRevision(5, 0, false)).toString("hex")).toBe("00000000000000055f0000000000000000");
  expect(Buffer.from(encodeRevision(8, 1, true)).toString("hex")).toBe("00000000000000085f000000000000000174");
});

test("malformed bytes do not decode to a revision", () => {
  expect(decodeRevision(new Uint8Array(17))).toBeUndefined();
  expect(decodeRevision(encodeRevision(1, 1, true).subarray(0, 16))).toBeUndefined();
});
