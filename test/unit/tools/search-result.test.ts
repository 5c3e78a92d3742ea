import { expect, test } from "vitest";
import { parseSearchResult } from "#/test/external/server/consensus/models/search-result.ts";

const summary = (errors: number) =>
  `State-vector 108 byte, depth reached 9, errors: ${errors}\n  4314 states, stored\n`;

test("a search without errors reports its states", () => {
  expect(parseSearchResult(summary(0))).toEqual({ kind: "holds", states: 4314 });
});

test("a violation reports its assertion", () => {
  const output = `pan:1: assertion violated (promised==0) (at depth 21)\nWarning: Search not completed\n${summary(1)}`;
  expect(parseSearchResult(output)).toEqual({ kind: "violated", assertion: "(promised==0)" });
});

test.each([
  ["is too deep", `error: max search depth too small\n${summary(0)}`],
  ["needs too much memory", `pan: reached -DMEMLIM bound\nWarning: Search not completed\n${summary(0)}`],
  ["meets a bad index", `pan:1: assertion violated - invalid array index (at depth 3)\n${summary(1)}`],
  ["blocks inside a step", `pan:1: block in d_step seq (at depth 3)\n${summary(1)}`],
  ["prints nothing", ""],
])("a search that %s neither proves a rule nor finds a bug", (_, output) => {
  expect(parseSearchResult(output).kind).toBe("incomplete");
});
