import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { loadConfig } from "#/server/process/config/load-config.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { forAll } from "#/test/support/harness/lifetime.ts";
import { breakingChanges, listInterfaces, PROMISED_INTERFACES_PATH } from "./interfaces.ts";

/**
 * The interfaces of the current build. This quick test compares them with the committed list, whereas
 * `test/external/package/releases.test.ts` builds the last release.
 */
const current = forAll(() => listInterfaces(repositoryRoot));

function isUndefinedFlag(...args: readonly string[]): boolean {
  const loaded = loadConfig({ args, env: {}, readFile: () => "" });
  return loaded.kind === "refused" && loaded.message.includes("not defined");
}

describe("interfaces of the last release", () => {
  const released = readFileSync(PROMISED_INTERFACES_PATH, "utf8").trimEnd().split("\n");

  test("every command, flag, route, metric, chart value, CRD field and client export still exists", () => {
    expect(breakingChanges(released, current())).toEqual([]);
  });

  test("the default mode accepts every server flag except the v2 discovery flags, which mode 3.6 accepts", () => {
    const flags = released.flatMap((line) => {
      const [, flag, value] = /^default etcd (\S+) '(.*)'$/.exec(line) ?? [];
      return flag === undefined ? [] : [`${flag}=${String(value)}`];
    });
    expect(flags.length).toBeGreaterThan(100);
    expect(flags.filter((flag) => isUndefinedFlag(flag))).toEqual(["--discovery=", "--discovery-proxy="]);
    expect(flags.filter((flag) => isUndefinedFlag("--compatibility=3.6", flag))).toEqual([]);
  });
});

test("a removal and a newly required field are breaking changes, but an addition and a relaxation are not", () => {
  const released = ["flag etcd --old", "crd v1/A.spec is object", "crd v1/A.spec requires relaxed"];
  const currentLines = [
    "flag etcd --new",
    "crd v1/A.spec is object",
    "crd v1/A.spec requires b",
    "crd v1/A.spec.new requires c",
  ];
  expect(breakingChanges(released, currentLines)).toEqual(["flag etcd --old", "crd v1/A.spec requires b"]);
});
