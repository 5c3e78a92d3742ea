import { relative } from "node:path";
import type { SourceCopy } from "../source-copy.ts";
import type { CiTest } from "./ci-tests.ts";

/** The result of a run. A test that is in neither list did not end. */
export interface TestRun {
  readonly isPassed: boolean;
  /** The seconds of each test that passed. */
  readonly passed: ReadonlyMap<string, number>;
  readonly failed: readonly string[];
  readonly reason: string;
}

/** Runs test files, or one suite. With `bails`, the first failure ends the run. */
export async function runTests(
  copy: SourceCopy,
  tests: readonly CiTest[],
  limitMs: number,
  bails: boolean,
): Promise<TestRun> {
  const [{ name, command }] = tests;
  if (command) {
    const startMs = performance.now();
    const isPassed = (await copy.node(command, limitMs)) === 0;
    const passed = new Map(isPassed ? [[name, (performance.now() - startMs) / 1000]] : []);
    return { isPassed, passed, failed: isPassed ? [] : [name], reason: name };
  }
  const args = [...(bails ? ["--bail=1"] : []), ...tests.map((test) => test.name)];
  const { exit, report } = await copy.vitest(args, limitMs);
  const files = (report?.testResults ?? []).map((file) => ({ ...file, name: relative(copy.root, file.name) }));
  const failed = files.filter(({ status }) => status === "failed");
  const passed = files.filter(
    ({ assertionResults: cases }) => cases.length > 0 && cases.every(({ status }) => status === "passed"),
  );
  const title = failed[0]?.assertionResults.find(({ status }) => status === "failed")?.title;
  const otherReason = exit === "SIGKILL" ? "the run does not end" : "an error outside the tests";
  return {
    isPassed: exit === 0,
    // An error outside the tests may come from any file.
    passed: new Map(
      exit === 0 || failed.length > 0
        ? passed
            .filter((file) => !failed.includes(file))
            .map((file) => [file.name, (file.endTime - file.startTime) / 1000])
        : [],
    ),
    failed: failed.map((file) => file.name),
    reason: failed[0] ? `${failed[0].name}: ${title ?? failed[0].message}` : otherReason,
  };
}

/** Splits tests into runs whose weights add up to at most `maxWeight`. A suite runs alone. */
export function inBatches<T extends CiTest>(
  tests: readonly T[],
  weightOf: (test: T) => number,
  maxWeight: number,
): readonly (readonly T[])[] {
  const batches: T[][] = [];
  let weight = Infinity;
  for (const test of tests) {
    const own = test.command ? Infinity : weightOf(test);
    if (weight + own > maxWeight) {
      batches.push([]);
      weight = 0;
    }
    batches.at(-1).push(test);
    weight += own;
  }
  return batches;
}

/** Hands the items to the copies in order. Each copy works on one at a time. */
export async function share<T>(
  copies: readonly SourceCopy[],
  items: readonly T[],
  work: (copy: SourceCopy, item: T, index: number) => Promise<void>,
): Promise<void> {
  const queue = items.entries();
  await Promise.all(
    copies.map(async (copy) => {
      for (const [index, item] of queue) await work(copy, item, index);
    }),
  );
}
