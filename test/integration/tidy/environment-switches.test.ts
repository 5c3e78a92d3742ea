import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { manualPages, repositoryFiles } from "#/test/support/docs/manual.ts";

const READ = /\benv(?:\["|\.)(KVORUM_[A-Z0-9_]+)/g;
const NAME = /\bKVORUM_[A-Z0-9_]+/g;

test("a page documents every KVORUM_ variable that a tool or a test reads", () => {
  const documented = new Set(manualPages().flatMap((page) => page.spans.flatMap((span) => span.match(NAME) ?? [])));
  const reads = repositoryFiles("tools/*.ts", "tools/*.js", "test/*.ts", "vitest*.ts").flatMap((path) =>
    Array.from(readFileSync(path, "utf8").matchAll(READ), ([, name]) => ({ path, name })),
  );
  expect(reads.length).toBeGreaterThan(10);
  expect(
    reads.filter(({ name }) => !documented.has(name)),
    "add these variables to the environment switches in docs/internals/testing.md",
  ).toEqual([]);
});
