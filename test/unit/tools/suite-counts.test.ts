import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import { parseSkipList } from "../../../tools/skip-list.ts";

const read = (path: string): string => readFileSync(join(repositoryRoot, path), "utf8");

const SUITES = readdirSync(join(repositoryRoot, "test/conformance")).flatMap(
  (name) => /^etcd-(.+)(?<!-skip)\.txt$/.exec(name)?.[1] ?? [],
);

test.each(SUITES)("CONTRIBUTING.md has the numbers of the lists of etcd's suite %s", (suite) => {
  const [list, skips] = [`test/conformance/etcd-${suite}.txt`, `test/conformance/etcd-${suite}-skip.txt`];
  const passed = `[${String(read(list).trim().split("\n").length)}](${list})`;
  const hasSkips = existsSync(join(repositoryRoot, skips));
  const leftOut = hasSkips ? `[${String(parseSkipList(read(skips)).length)}](${skips})` : "0";
  const own = `test/conformance/etcd-${suite}-self-skip.txt`;
  const skipped = `[${String(parseSkipList(read(own)).length)}](${own})`;
  const rows = read("CONTRIBUTING.md").replaceAll(/ +/g, " ").split("\n");
  expect(rows.find((row) => row.startsWith(`| \`${suite}\` |`))).toBe(
    `| \`${suite}\` | ${passed} | ${skipped} | ${leftOut} |`,
  );
});
