import { describe, expect, test } from "vitest";
import { comparedLines, describeDifference } from "./comparison.ts";
import { runVectors } from "./run-vectors.ts";

const FILE_COUNT = 41;
const DIRECTIVE_COUNT = 743;

const files = runVectors();
const outcomes = files.flatMap((file) => file.outcomes);

describe("the test vectors of etcd's Raft library", () => {
  test.each(files)("$name gives the expected output", ({ name, outcomes: fileOutcomes }) => {
    const differences = fileOutcomes.flatMap(({ directive, actual }) => {
      const mismatch = describeDifference(directive.expected, actual);
      return mismatch === undefined ? [] : [`${name}:${directive.line} ${directive.command}: ${mismatch}`];
    });
    expect(differences).toEqual([]);
  });

  test("runs all files and directives", () => {
    const matchesExpected = ({ directive, actual }: (typeof outcomes)[number]) =>
      describeDifference(directive.expected, actual) === undefined;
    const passedFileCount = files.filter((file) => file.outcomes.every(matchesExpected)).length;
    const passedOutcomes = outcomes.filter(matchesExpected);
    const lines = passedOutcomes.reduce((sum, { directive }) => sum + comparedLines(directive.expected).length, 0);
    process.stdout.write(
      `raft vectors: ${passedFileCount} of ${files.length} files, ${passedOutcomes.length} of ${outcomes.length} directives, ${lines} lines compared\n`,
    );
    expect([files.length, outcomes.length]).toEqual([FILE_COUNT, DIRECTIVE_COUNT]);
  });

  test("detects an expected line that is altered, missing or duplicated", () => {
    const undetected: string[] = [];
    let altered = 0;
    for (const { directive, actual } of outcomes) {
      const lines = comparedLines(directive.expected);
      for (const [i, line] of lines.entries()) {
        const mutants = [lines.with(i, `${line}!`), lines.toSpliced(i, 1), lines.toSpliced(i, 0, line)];
        for (const mutant of mutants) {
          altered++;
          if (describeDifference(mutant, actual) === undefined) undetected.push(`line ${directive.line}: ${line}`);
        }
      }
    }
    process.stdout.write(`raft vectors: ${altered} alterations of expected lines, ${undetected.length} unnoticed\n`);
    expect(undetected).toEqual([]);
  });
});
