import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import {
  expectDevToWork,
  packKvorum,
  installInNewProject,
  runInShell,
  userEnvironment,
} from "#/test/support/members/installed-kvorum.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const TIMEOUT_MS = 900_000;
/** The git URL of this checkout. npm clones the last commit, so uncommitted changes are not tested. */
const GIT_URL = `git+file://${repositoryRoot}`;

test("a local installation from a git URL works", { timeout: TIMEOUT_MS }, async () => {
  const { folder } = await installInNewProject(GIT_URL);
  expect(readdirSync(join(folder, "node_modules/.bin"))).toEqual(["kubectl-kvorum", "kvorum", "kvorum-operator"]);
  await expectDevToWork([join(folder, "node_modules/.bin/kvorum")]);
});

test.each([
  ["the tarball", packKvorum],
  ["a git URL", () => GIT_URL],
])("a global installation from %s works", { timeout: TIMEOUT_MS }, async (_name, source) => {
  const prefix = tempFolder();
  await runInShell(`npm install --global --no-audit --no-fund --prefix '${prefix}' '${await source()}'`, prefix);
  expect(readdirSync(join(prefix, "bin"))).toEqual(["kubectl-kvorum", "kvorum", "kvorum-operator"]);
  const { lines } = await expectDevToWork(["kvorum"], userEnvironment(join(prefix, "bin")));
  expect(lines).toContain("\n  kvorum put greeting hello");
});
