import { expect, test } from "vitest";
import { etcdutlCommand } from "#/server/cli/etcdutl/etcdutl.ts";
import { expandCommandNames } from "#/server/cli/etcdutl/expand-command-names.ts";

test.each([
  [["ver"], ["version"]],
  [
    ["-w", "json", "snap", "res", "snap"],
    ["-w", "json", "snapshot", "restore", "snap"],
  ],
  [
    ["help", "snap", "st"],
    ["snapshot", "status", "--help"],
  ],
  [["help"], ["--help"]],
  // No subcommand of "snapshot" begins with "x", so the argument stays unchanged.
  [
    ["snapshot", "x"],
    ["snapshot", "x"],
  ],
  [
    ["hash", "version"],
    ["hashkv", "version"],
  ],
])("expands %j to %j", (args, expanded) => {
  expect(expandCommandNames(etcdutlCommand(), args)).toEqual(expanded);
});
