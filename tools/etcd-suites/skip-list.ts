import type { SuiteOutcomes } from "./suite-outcomes.ts";

/** A pattern of tests to skip, with the reason. */
export interface Skipped {
  readonly pattern: string;
  readonly reason: string;
}

/**
 * Parses a skip list. Each line has a pattern, whitespace and a reason, and lines that start with `#` are comments.
 * Throws if a line has no reason.
 */
export function parseSkipList(text: string): readonly Skipped[] {
  const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  return lines.map((line) => {
    const [, pattern = "", reason = ""] = /^(\S+)\s+(\S.*)$/.exec(line) ?? [];
    if (reason === "") throw new SyntaxError(`${JSON.stringify(line)} has no reason: write it after the pattern`);
    return { pattern, reason };
  });
}

/** Returns one regular expression that matches any of the patterns, or undefined if the list is empty. */
export function skipRegex(skipped: readonly Skipped[]): string | undefined {
  return skipped.length === 0 ? undefined : skipped.map(({ pattern }) => pattern).join("|");
}

/** Returns the cases that a suite skipped by itself and whose full names are not in `known`. */
export function skipsWithoutReason({ leaves }: SuiteOutcomes, known: readonly Skipped[]): readonly string[] {
  const names = new Set(known.map(({ pattern }) => pattern));
  return [...leaves.keys()].filter((name) => leaves.get(name) === "skip" && !names.has(name));
}
