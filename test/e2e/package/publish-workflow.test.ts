import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { COSIGN_VERSION } from "#/tools/programs/cosign-binary.ts";
import { standInPrograms } from "#/test/support/processes/stand-in-programs.ts";

const { jobs } = parse(readFileSync(".github/workflows/release.yaml", "utf8"));

test.each([
  ["a green run", "echo success", 0, /^$/],
  ["a red run", "echo failure", 1, /is failure.*list=prerelease -f ref=abc/],
  ["no run", "true", 1, /is missing.*ref=abc/],
  ["an error of the API", "exit 4", 4, /^$/],
])("with %s, the check of a list's status exits with the right code", (_, response, code, message) => {
  const gh = `[ "$3" = repos/owner/name/commits/abc/status ] && [ "$5" = '.statuses[] | select(.context == "prerelease").state' ] || exit 9; ${response}`;
  const env = { PATH: standInPrograms({ gh }), GITHUB_REPOSITORY: "owner/name", GITHUB_SHA: "abc", LIST: "prerelease" };
  const { status, stdout } = spawnSync("bash", ["--norc", "-ec", jobs.tested.steps[0].run], { env, encoding: "utf8" });
  expect(status).toBe(code);
  expect(stdout).toMatch(message);
});

test("only the job that needs the checks of both lists can publish or sign, and it runs no npm", () => {
  const writers = Object.keys(jobs).filter((name) => Object.values(jobs[name].permissions ?? {}).includes("write"));
  expect(writers).toEqual(["publish"]);
  expect(jobs.publish.needs).toContain("tested");
  expect(jobs.tested.strategy.matrix).toEqual({ list: ["nightly", "prerelease"] });
  expect(jobs.tested.steps[0].env.LIST).toBe("${{ matrix.list }}");
  expect(JSON.stringify(jobs.publish)).not.toMatch(/\b(?:npm|npx|node)\b/);
});

test("the workflow signs with the tested version of cosign", () => {
  expect(jobs.publish.steps.flatMap((step) => step.with?.["cosign-release"] ?? [])).toEqual([`v${COSIGN_VERSION}`]);
});
