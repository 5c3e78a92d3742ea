import { appendFileSync, existsSync, readFileSync } from "node:fs";
import type { Outcome } from "./step-results.ts";

/** How many tests or checks have passed and failed. */
export interface Counts {
  readonly passed: number;
  readonly failed: number;
}

/** One line of a report. A program appends each as soon as it is known, so a killed run keeps its finished parts. */
export type ReportEntry =
  | { readonly kind: "missed"; readonly figure: string }
  | ({ readonly kind: "part"; readonly name: string; readonly seconds: number } & Counts)
  | ({ readonly kind: "total" } & Counts);

/** What a test program has reported so far. */
export interface StepReport {
  /** Undefined until the program has reached its end. */
  readonly total: Counts | undefined;
  readonly parts: readonly Outcome[];
  /** All figures that missed their targets, including those of the parts. */
  readonly missed: readonly string[];
}

const ownReport = process.env["KVORUM_TEST_REPORT"];

/** Appends to the report of this process, if its caller has asked for one. */
export function addToReport(entry: ReportEntry): void {
  if (ownReport) appendFileSync(ownReport, `${JSON.stringify(entry)}\n`);
}

/** Reads a report, which may be missing or still growing. */
export function readReport(file: string): StepReport {
  // The text after the last newline is not a whole entry.
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
  const parts: Outcome[] = [];
  const missed: string[] = [];
  let missedBeforePart = 0;
  let total: Counts | undefined;
  for (const entry of lines.map((line) => JSON.parse(line) as ReportEntry)) {
    if (entry.kind === "missed") missed.push(entry.figure);
    else if (entry.kind === "total") total = { passed: entry.passed, failed: entry.failed };
    else {
      const { name, passed, failed, seconds } = entry;
      parts.push({ name, passed, failed, seconds, missed: missed.slice(missedBeforePart) });
      missedBeforePart = missed.length;
    }
  }
  return { total, parts, missed };
}

/** Adds up counts. */
export function sumOf(all: readonly Counts[]): Counts {
  return {
    passed: all.reduce((sum, { passed }) => sum + passed, 0),
    failed: all.reduce((sum, { failed }) => sum + failed, 0),
  };
}

/** Returns `N passed, N failed`, which is the last line of a suite and of a list. */
export function formatCounts({ passed, failed }: Counts): string {
  return `${String(passed)} passed, ${String(failed)} failed`;
}
