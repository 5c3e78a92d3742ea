import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ETCD } from "#/tools/programs/etcd-binaries.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { runKvorumTool, runEtcdTool } from "./both-tools.ts";

test.each([
  ["hashkv"],
  ["hashkv", "a", "b"],
  ["hashkv", "/nowhere/file"],
  ["hashkv", "--rev", "x", "file"],
  ["hashkv", "--rev", "99999999999999999999", "file"],
  ["hashkv", "--bogus", "file"],
  ["defrag"],
  ["migrate"],
  ["migrate", "--data-dir", "/nowhere"],
  ["migrate", "--data-dir", "/nowhere", "--target-version", "3"],
  ["migrate", "--data-dir", "/nowhere", "--target-version", "3.6.1"],
  ["migrate", "--data-dir", "/nowhere", "--target-version", "3.x"],
  ["migrate", "--data-dir", "/nowhere", "--target-version", "3.4"],
  ["completion"],
  ["completion", "tcsh"],
  ["co"],
  ["snapshot", "status"],
  ["snapshot", "restore"],
  ["snapshot", "restore", "a", "--bump-revision", "3"],
  ["snapshot", "restore", "a", "--mark-compacted"],
  ["nothing"],
])("Kvorum's and etcd's etcdutl reject %j with the same message and exit code", (...args) => {
  const outcome = runKvorumTool(...args.flat());
  expect(outcome.status).not.toBe(0);
  expect(outcome).toEqual(runEtcdTool(...args.flat()));
});

test("reports a missing data directory by naming the missing file in it", () => {
  const missingFileError = /^Error: (.*\()?stat \/nowhere\/member\/[a-z/]+: no such file or directory\)?$/;
  for (const args of [
    ["defrag", "--data-dir", "/nowhere"],
    ["migrate", "--data-dir", "/nowhere", "--target-version", "3.6"],
  ]) {
    for (const { status, error } of [runKvorumTool(...args), runEtcdTool(...args)]) {
      expect(status).toBe(1);
      expect(error).toMatch(missingFileError);
    }
  }
});

/** Returns the long flags that a help text lists. */
function listedFlags(help: string): readonly string[] {
  return [...help.matchAll(/^\s+(?:-\w, )?--([a-z-]+)/gm)].map(([, name = ""]) => name).toSorted();
}

test.each([
  [[]],
  [["hashkv"]],
  [["defrag"]],
  [["migrate"]],
  [["version"]],
  [["completion"]],
  [["snapshot", "restore"]],
])("the help for %j lists all of etcd's flags", (args) => {
  const kvorumHelp = runKvorumTool(...args, "--help");
  expect(kvorumHelp.status).toBe(0);
  const globalFlags = args.length === 0 ? [] : ["write-out"];
  const flagsAddedIn37 = args.length === 0 ? ["timeout"] : [];
  const ownFlags = args.includes("restore") ? ["salvage", "keep-identity"] : [];
  const expected = [...listedFlags(runEtcdTool(...args, "--help").stdout), ...flagsAddedIn37, ...ownFlags];
  expect([...listedFlags(kvorumHelp.stdout), ...globalFlags].toSorted()).toEqual(expected.toSorted());
  expect(runKvorumTool("help", ...args).stdout).toBe(kvorumHelp.stdout);
});

test("the version output begins with the same lines as etcd's", () => {
  const expectedPrefix = runEtcdTool("version").stdout.replace(ETCD.slice(1), "3.7.5").replace("3.6", "3.7");
  expect(runKvorumTool("version").stdout.startsWith(expectedPrefix)).toBe(true);
});

test("accepts an unambiguous prefix of a command", () => {
  expect(runKvorumTool("ver")).toEqual(runKvorumTool("version"));
  expect(runKvorumTool("snap", "stat", "/nowhere")).toEqual(runKvorumTool("snapshot", "status", "/nowhere"));
});

/** Returns the completions that bash offers for these words. */
function bashCompletions(script: string, ...words: readonly string[]): readonly string[] {
  const file = join(tempFolder(), "completion.bash");
  writeFileSync(file, script);
  const program = `source ${file}; COMP_WORDS=(etcdutl ${words.map((word) => `'${word}'`).join(" ")}); COMP_CWORD=${String(words.length)}; _etcdutl; printf '%s\\n' "\${COMPREPLY[@]}"`;
  return execFileSync("bash", ["--norc", "-c", program], { encoding: "utf8" }).trim().split("\n").toSorted();
}

test("bash completes commands and flags as etcd's script does", () => {
  const script = runKvorumTool("completion", "bash").stdout;
  expect(bashCompletions(script, "")).toEqual(
    expect.arrayContaining(["completion", "defrag", "hashkv", "migrate", "snapshot", "version"]),
  );
  expect(bashCompletions(script, "snapshot", "re")).toEqual(["restore"]);
  expect(bashCompletions(script, "snapshot", "restore", "--b")).toEqual(["--bump-revision"]);
  expect(bashCompletions(script, "migrate", "--t")).toEqual(["--target-version"]);
  expect(bashCompletions(script, "completion", "f")).toEqual(["fish"]);
});

test.each(["bash", "zsh", "fish", "powershell"])("the completion script for %s includes the commands", (shell) => {
  const { status, stdout } = runKvorumTool("completion", shell);
  expect(status).toBe(0);
  for (const name of ["hashkv", "defrag", "migrate", "restore", "target-version"]) expect(stdout).toContain(name);
});
