import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { COSIGN_VERSION } from "../../tools/programs/cosign-binary.ts";
import { standInPrograms } from "../support/processes/stand-in-programs.ts";

const { jobs } = parse(readFileSync(".github/workflows/release.yaml", "utf8"));

test.each([
  ["a green run", "echo success", 0, /^$/],
  ["a red run", "echo failure", 1, /is failure.*ref=abc/],
  ["no run", "true", 1, /is missing.*ref=abc/],
  ["an error of the API", "exit 4", 4, /^$/],
])("with %s, the check of the nightly status exits with the right code", (_, response, code, message) => {
  const gh = `[ "$3" = repos/owner/name/commits/abc/status ] || exit 9; ${response}`;
  const env = { PATH: standInPrograms({ gh }), GITHUB_REPOSITORY: "owner/name", GITHUB_SHA: "abc" };
  const { status, stdout } = spawnSync("bash", ["--norc", "-ec", jobs.nightly.steps[0].run], { env, encoding: "utf8" });
  expect(status).toBe(code);
  expect(stdout).toMatch(message);
});

test("only the job that needs the nightly check can publish or sign, and it runs no npm", () => {
  const writers = Object.keys(jobs).filter((name) => Object.values(jobs[name].permissions ?? {}).includes("write"));
  expect(writers).toEqual(["publish"]);
  expect(jobs.publish.needs).toContain("nightly");
  expect(JSON.stringify(jobs.publish)).not.toMatch(/\b(?:npm|npx|node)\b/);
});

test("the workflow signs with the tested version of cosign", () => {
  expect(jobs.publish.steps.flatMap((step) => step.with?.["cosign-release"] ?? [])).toEqual([`v${COSIGN_VERSION}`]);
});
