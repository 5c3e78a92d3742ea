import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { mutate } from "#/test/simulation/mutants/mutant.ts";
import { MUTANTS } from "#/test/simulation/mutants/mutants.ts";
import { outcomeOf } from "#/test/simulation/mutants/test-outcome.ts";

test("every mutant changes its file in exactly one place, and names tests that exist", () => {
  for (const mutant of MUTANTS) {
    const source = readFileSync(mutant.file, "utf8");
    expect(mutate(source, mutant) !== source && existsSync(mutant.tests), mutant.name).toBe(true);
  }
  expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
});

test.each(["b", "a a"])("a patch of the text `a` is refused for the source `%s`", (source) => {
  expect(() => mutate(source, { ...MUTANTS[0]!, find: "a" })).toThrow("update it");
});

const result = (status: string, ...failureMessages: string[]) => ({ title: "a test", status, failureMessages });

test.each([
  ["a failed test", "failed", "", [result("passed"), result("failed", "AssertionError")], false],
  ["only passed tests", "passed", "", [result("passed")], true],
  ["a file that does not load", "broken", "Transform failed", [], false],
  ["an unknown name", "broken", "", [result("failed", "ReferenceError: x is not defined")], false],
  ["no tests", "broken", "", [], true],
  ["an error outside the tests", "broken", "", [result("passed")], false],
])("a run with %s counts as %s", (_, kind, message, assertionResults, isSuccess) => {
  expect(outcomeOf({ testResults: [{ message, assertionResults }] }, isSuccess).kind).toBe(kind);
});
