import { existsSync, globSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { describeUnmetNeeds } from "#/tools/verify/needs.ts";
import { resolvePath, stepOfFile } from "#/tools/verify/resolve-path.ts";
import { describeTotal, stepsTable } from "#/tools/verify/steps-table.ts";
import { listLongerFiles, listUnitFiles, matchesFilter } from "#/tools/verify/test-files.ts";
import { findStep, STEPS, LISTS } from "#/tools/verify/lists.ts";

const longerFiles = listLongerFiles();

test("the steps have distinct names, and their programs exist", () => {
  expect(new Set(STEPS.map(({ name }) => name)).size).toBe(STEPS.length);
  const paths = STEPS.flatMap(({ program }) =>
    program.includes("node") ? [program[program.indexOf("node") + 1]] : [],
  );
  expect(paths.filter((path) => !existsSync(path))).toEqual([]);
});

test("each filter of a step selects a file, because vitest ignores one that does not", () => {
  const filters = STEPS.flatMap((step) => step.filters ?? []);
  expect(filters.filter((filter) => !longerFiles.some((file) => matchesFilter(file, filter)))).toEqual([]);
});

test("verify runs every test file", () => {
  const unitFiles = new Set(listUnitFiles());
  const others = globSync("test/**/*.test.ts").filter((file) => !unitFiles.has(file));
  expect(others.filter((file) => !longerFiles.includes(file) || !LISTS.all.includes(stepOfFile(file)))).toEqual([]);
});

test("test/integration has only folders", () => {
  expect(globSync("test/integration/*.*")).toEqual([]);
});

test.each([
  ["test/unit/server/consensus/raft/", []],
  ["server/consensus/raft/", []],
  ["test/simulation/operator/controllers/standby.test.ts", ["long-simulations"]],
  ["test/integration/server/process/start/", ["processes"]],
  ["test/external/server/state/auth/", ["beside-etcd"]],
  ["Wiped-Data-Dirs", ["processes"]],
  // Files that a plain `npm test` omits have this word too.
  ["lease", []],
  ["operator/", []],
])("npm test -- %s has the needs of the steps %j", (path, names) => {
  expect(resolvePath(path)).toEqual({ kind: "files", steps: names.map(findStep) });
});

test.each([
  ["test/integration/server/storage/crash/crash.ts", "node test/integration/server/storage/crash/crash.ts"],
  ["test/integration/server/api/fuzz/", "node test/integration/server/api/fuzz/fuzz.ts"],
  ["test/e2e/scenarios/lose-disk.ts", "node test/e2e/run.ts --scenario lose-disk"],
])("npm test -- %s runs %s", (path, command) => {
  expect(resolvePath(path).command.join(" ")).toBe(command);
});

test.each([
  ["test/integration/server/member/catch-up/", "one of catch-up, absence, catch-up-short"],
  ["test/integration/server/api/fuzz/mutate.ts", "one of fuzz, fuzz-short"],
  ["crash-short", '"npm run verify -- crash-short"'],
  ["test/unit/rfat", "check its spelling"],
  ["server/lib/ports/", "name a test file"],
])("npm test -- %s runs nothing, and advises: %s", (path, advice) => {
  expect(resolvePath(path).reason).toContain(advice);
});

test("a missing program is named with its package, and one that the tests fetch is not", () => {
  vi.stubEnv("PATH", "/nonexistent");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(describeUnmetNeeds("It", ["etcd", "ss"])).toEqual([
    "It needs ss: install it, such as Debian's package iproute2.",
  ]);
});

test("the list gives each step's duration, purpose and needs", () => {
  const table = stepsTable(["scenarios", "models", "sim"].map(findStep), {
    "scenarios/create": 100,
    "scenarios/scale": 140,
    "scenarios-plain/create": 900,
    sim: 7,
  });
  expect(
    table
      .split("\n")
      .slice(1, 4)
      .map((line) => line.split(/ {2,}/)),
  ).toEqual([
    ["scenarios", "4 min", findStep("scenarios").purpose, "root, Kubernetes"],
    ["models", "?", findStep("models").purpose, "spin, gcc"],
    ["sim", "7 s", findStep("sim").purpose, "only Node"],
  ]);
});

test("a list's total says how many durations it lacks", () => {
  const steps = ["scenarios-plain", "sim"].map(findStep);
  const measured = { "scenarios-plain/create": 3600, sim: 5400, models: 900 };
  expect(describeTotal(steps, measured)).toBe("2.5 h, and 2 unmeasured steps or scenarios");
  expect(describeTotal(steps.slice(1), measured)).toBe("90 min");
});
