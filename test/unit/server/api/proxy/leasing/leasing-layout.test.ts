import { expect, test } from "vitest";
import { LeasingLayout } from "#/server/api/proxy/leasing/leasing-layout.ts";
import { bytes, text } from "#/test/support/storage/test-machine.ts";

const layout = new LeasingLayout(bytes("l/"));

test("a leasing key, which records the owner of a key, is the leasing prefix followed by that key", () => {
  expect(text(layout.leasingKey(bytes("a")))).toBe("l/a");
  expect(text(layout.keyOf(bytes("l/a")))).toBe("a");
  expect(layout.keyOf(bytes("m/a"))).toBe(undefined);
  expect([text(layout.allLeasingKeys.key), text(layout.allLeasingKeys.rangeEnd)]).toEqual(["l/", "l0"]);
});

test.each([
  ["a key", "a", "", ["l/a"]],
  ["a leasing key", "l/a", "", ["l/l/a"]],
  ["a range", "a", "c", ["l/a-l/c"]],
  ["a range that covers all leasing keys", "a", "z", ["l/a-l/z", "l/-l0"]],
  ["a range that starts inside the leasing prefix", "l/b", "z", ["l/l/b-l/z", "l/b-l0"]],
  ["a range that ends inside the leasing prefix", "a", "l/b", ["l/a-l/l/b", "l/-l/b"]],
  ["a range after the leasing prefix", "m", "z", ["l/m-l/z"]],
  ["everything", "\0", "\0", ["l/\0-l0", "l/-l0"]],
  ["an open-ended range after the leasing prefix", "m", "\0", ["l/m-l0"]],
])(
  "a change to %s affects the leasing key of each changed key, and any leasing keys that it changes directly",
  (_label, key, rangeEnd, expected) => {
    const found = layout.affectedLeasingKeys({ key: bytes(key), rangeEnd: bytes(rangeEnd) });
    expect(found.map(({ key: from, rangeEnd: to }) => text(from) + (to.length > 0 ? `-${text(to)}` : ""))).toEqual(
      expected,
    );
  },
);
