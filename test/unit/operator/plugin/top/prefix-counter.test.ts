import { expect, test } from "vitest";
import { PrefixCounter } from "#/operator/plugin/top/prefix-counter.ts";

test.each([
  ["/registry/pods/team/app", "", 2, "/registry/pods/"],
  ["/registry/pods/team/app", "/registry/pods", 1, "/registry/pods/team/"],
  ["a/b", "", 2, "a/"],
  ["/motd", "", 2, "/"],
  ["greeting", "", 2, "(no prefix)"],
  ["café/\u001B[2J/k", "", 2, "café/\\x1b[2J/"],
  [Buffer.from([0xff, 0x2f, 0x61]), "", 1, "\\xff/"],
])("the key %j under the base prefix %j at depth %i is counted under %j", (key, base, depth, prefix) => {
  const counter = new PrefixCounter(base.length, depth);
  counter.addKey(Buffer.from(key), 10);
  counter.addWrite(Buffer.from(key));
  expect(counter.rows).toEqual([{ prefix, keys: 1, bytes: Buffer.from(key).length + 10, writes: 1 }]);
});

test("prefixes beyond the limit are counted together", () => {
  const counter = new PrefixCounter(0, 1);
  for (let n = 0; n < 10_005; n++) counter.addKey(Buffer.from(`${n}/k`), 0);
  expect([counter.rows.length, counter.rows.at(-1)]).toMatchObject([10_001, { prefix: "(other)", keys: 5 }]);
});
