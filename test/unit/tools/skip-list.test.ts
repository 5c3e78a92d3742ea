import { expect, test } from "vitest";
import { parseSkipList, skipRegex, skipsWithoutReason } from "#/tools/etcd-suites/skip-list.ts";

test("parses a pattern and a reason from each line of a skip list", () => {
  const list = parseSkipList("# of the machine\n^TestA$ needs a failpoint\n\nTestB/^two$   reads bbolt\n");
  expect(list).toEqual([
    { pattern: "^TestA$", reason: "needs a failpoint" },
    { pattern: "TestB/^two$", reason: "reads bbolt" },
  ]);
  expect(skipRegex(list)).toBe("^TestA$|TestB/^two$");
});

test("a line without a reason is refused", () => {
  expect(() => parseSkipList("^TestA$\n")).toThrow('"^TestA$" has no reason');
});

test("an empty list skips nothing", () => {
  expect(skipRegex(parseSkipList("# nothing\n"))).toBeUndefined();
});

test("a test that the suite itself skips needs a reason under its exact name", () => {
  const leaves = new Map([
    ["TestA/[a,_c)", "skip"],
    ["TestA/[a,_c)_too", "skip"],
    ["TestB", "pass"],
    ["TestC", "fail"],
  ] as const);
  expect(skipsWithoutReason({ leaves }, parseSkipList("TestA/[a,_c) is a stub\n"))).toEqual(["TestA/[a,_c)_too"]);
});
