import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { findDialect } from "./dialect.ts";

test("comments, names and test titles use the standard terms", () => {
  const patterns = ["*.ts", "*.js", "*.cjs", "*.mjs", "*.go", "*.sh", "*.proto", "charts/*.yaml", "charts/*.tpl"];
  const paths = execFileSync("git", ["ls-files", "-co", "--exclude-standard", ...patterns], { encoding: "utf8" })
    .split("\n")
    .filter((path) => path !== "" && !path.includes("/gen/"));
  expect(paths.length).toBeGreaterThan(1000);
  expect(paths.flatMap((path) => findDialect(path, readFileSync(path, "utf8")))).toEqual([]);
});

test.each([
  ["a doc comment", "a.ts", "\n/** Starts anew. */\nexport const a = 1;", 2, '"anew", use again'],
  ["a comment at the end of a block", "a.ts", "try {\n} catch {\n  // Dear.\n}", 3, '"Dear", use expensive'],
  ["a trailing comment", "a.ts", "f(); // Mends it.", 1, '"Mends", use fix or repair'],
  ["a part of a name", "a.ts", "class A { #nodeTallies = 1; }", 1, '"Tallies", use counters or stats'],
  ["a constant", "a.ts", "const MAX_FLAWS = 1;", 1, '"FLAWS", use problem or error'],
  ["a file name", "a/stands-still.ts", "", 1, '"stands still", use pause or stall'],
  ["a test title", "a.ts", 'test.each([1])("lists the keys that there are", f);', 1, '"that there are", use existing'],
  ["a comment in a chart", "a.yaml", "a: 1\n# Is latched.", 2, '"latched", use record'],
])("a forbidden word in %s is reported with the term to use instead", (_, path, text, line, advice) => {
  expect(findDialect(path, text)).toEqual([`${path}:${line}: instead of ${advice}`]);
});

test.each([
  ["a string", 'const user = "nobody";'],
  ["a name in backticks", "// Run the `standstills` suite."],
  ["a public step kind", "const events = { LatchCluster: 1 };"],
  ["a longer word", "// Recommends and amends."],
])("a forbidden word inside %s is not reported", (_, text) => {
  expect(findDialect("a.ts", text)).toEqual([]);
});
