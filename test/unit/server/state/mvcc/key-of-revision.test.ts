import { expect, test } from "vitest";
import { keyOfRevision } from "#/server/state/mvcc/key-of-revision.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";

// The keys 1000 to 2499 have the revisions 2 to 1501.
const member = new TestMachine();
for (let key = 1000; key < 2500; key++) member.put(String(key), "");
member.put("1000", "again");
member.delete("1001", "1003");

test.each([
  ["a replaced version", 2, 0, "1000", 1],
  ["the last key", 1501, 0, "2499", 2],
  ["a newest version", 1502, 0, "1000", 1],
  ["the second deletion of a revision", 1503, 1, "1002", 1],
  ["a change that its revision does not have", 1503, 2, undefined, 2],
  ["a future revision", 1504, 0, undefined, 2],
])("a damage report gets the key of %s from the index, in as few slices as it can", (_, main, sub, key, slices) => {
  let pauses = 0;
  const found = member.run(keyOfRevision(member.machine.mvcc.index, main, sub), () => pauses++);
  expect([found, pauses]).toEqual([key, slices]);
});
