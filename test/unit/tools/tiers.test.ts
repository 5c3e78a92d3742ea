import { execFileSync } from "node:child_process";
import { cpSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import { LONG_SIMULATIONS } from "../../../tools/verify/suites.ts";
import { CORE_FILES, TIERS } from "../../../tools/verify/tiers.ts";
import { tempFolder } from "../../support/harness/temp-folder.ts";

/** GitHub's limit for one matrix. */
const MAX_JOBS = 256;
const verify = TIERS["verify"]!;

test("the nightly workflow gets a job for each step of verify that gives no reason against it, before npm ci", () => {
  const folder = tempFolder();
  cpSync(join(repositoryRoot, "tools"), join(folder, "tools"), {
    recursive: true,
    filter: (path) => !path.endsWith("tools/site/node_modules"),
  });
  writeFileSync(join(folder, "package.json"), '{"type": "module"}');
  const output = execFileSync(process.execPath, ["tools/verify/nightly-jobs.ts"], { cwd: folder, encoding: "utf8" });
  const jobs = JSON.parse(output) as readonly string[];
  const omitted = verify.filter(({ name }) => !jobs.includes(name));
  expect(omitted).toEqual(verify.filter(({ isSetUp, notNightly }) => isSetUp === true || notNightly !== undefined));
  expect(jobs).toEqual(expect.arrayContaining(["unit", "processes", "sim", "scenarios", "mild-faults"]));
  expect(new Set(jobs).size).toBe(jobs.length);
  expect(jobs.length).toBeLessThanOrEqual(MAX_JOBS);
});

test("the nightly workflow takes its matrix from that list", () => {
  const { jobs } = parse(readFileSync(join(repositoryRoot, ".github/workflows/nightly.yaml"), "utf8"));
  expect(jobs.plan.steps.at(-1).run).toContain("node tools/verify/nightly-jobs.ts");
  expect(jobs.verify.strategy.matrix).toEqual({ step: "${{ fromJSON(needs.plan.outputs.steps) }}" });
});

test("no nightly step fails on a missed figure or on a comparison with an earlier commit's speed", () => {
  const judging = verify.filter(({ command }) => command.includes("KVORUM_JUDGE_TIME=1") || command.includes("--also"));
  expect(new Set(judging.map(({ notNightly }) => notNightly))).toEqual(new Set(["judges time"]));
});

test.each(["integration", "compat", "e2e", "ci"])(
  "verify has every step of %s, apart from the core subsets",
  (tier) => {
    expect(verify).toEqual(expect.arrayContaining(TIERS[tier]!.filter(({ name }) => !name.startsWith("core-"))));
  },
);

test("each filter of the core steps selects a file, because vitest ignores one that does not", () => {
  const patterns = ["test/{integration,conformance}/**/*.test.ts", ...LONG_SIMULATIONS];
  const files = globSync(patterns, { cwd: repositoryRoot });
  const filters = Object.values(CORE_FILES).flat();
  expect(filters.filter((filter) => !files.some((file) => file.includes(filter)))).toEqual([]);
});
