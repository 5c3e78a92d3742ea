import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { repositoryFiles } from "#/test/support/docs/manual.ts";

const BASH_WITH_OPTIONS = /"(?:\/[a-z/]+)?bash",\s*\[?\s*"(-[a-z-]+)"/g;

// Node connects a child's standard input to a socket. Bash then assumes that sshd started it, and reads ~/.bashrc even
// with -c. That file can print messages and change the PATH.
test("every tool and test starts bash with --norc", () => {
  const starts = repositoryFiles("tools/*.ts", "tools/*.js", "test/*.ts").flatMap((path) =>
    Array.from(readFileSync(path, "utf8").matchAll(BASH_WITH_OPTIONS), ([, firstOption]) => ({ path, firstOption })),
  );
  expect(starts.length).toBeGreaterThan(0);
  expect(starts.filter(({ firstOption }) => firstOption !== "--norc")).toEqual([]);
});
