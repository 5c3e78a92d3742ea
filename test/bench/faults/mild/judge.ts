import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { ASSERTIONS, shortRounds, type AssertionName, type Evidence } from "./assertions.ts";
import type { MildCase } from "./cases.ts";
import { callHistory, ofKind } from "./observations.ts";

const MAX_PRINTED_VIOLATIONS = 3;

/** The result of one assertion. */
export interface Finding {
  readonly assertion: AssertionName;
  /** Whether the server must pass it. */
  readonly isRequired: boolean;
  readonly violations: readonly string[];
}

/** Evaluates the assertions of a case. */
export function findings(
  { asserts, kvorumOnly = [] }: Pick<MildCase, "asserts" | "kvorumOnly">,
  evidence: Evidence,
  isKvorum: boolean,
): readonly Finding[] {
  return [...asserts, ...kvorumOnly].map((assertion) => ({
    assertion,
    isRequired: isKvorum || asserts.includes(assertion),
    violations: [...ASSERTIONS[assertion].violations(evidence)],
  }));
}

/** Checks a required finding, and only reports another one. */
export function judge(
  verdicts: Pick<Verdicts, "check" | "report">,
  { assertion, isRequired, violations }: Finding,
  isVerbose: boolean,
): void {
  const count = violations.length === 0 ? "" : ` (violations: ${String(violations.length)})`;
  const description = `${assertion}: ${ASSERTIONS[assertion].statement}${count}`;
  if (isRequired) verdicts.check(violations.length === 0, description);
  else verdicts.report(`required only of Kvorum, ${description}`);
  for (const violation of isVerbose ? violations : violations.slice(0, MAX_PRINTED_VIOLATIONS))
    verdicts.report(`  ${violation}`);
}

/** Describes how much the assertions had to judge. */
export function extent({ observations, rounds }: Evidence): string {
  const { calls } = callHistory(observations);
  return [
    `faults of ${rounds.map(({ outageMs }) => outageMs.toFixed(0)).join(", ")} ms, ${shortRounds(rounds).length} of them short`,
    `${calls.length} calls, the slowest ${Math.max(...calls.map(({ startMs, atMs }) => atMs - startMs)).toFixed(0)} ms`,
    `${ofKind(observations, "renewed").length} renewals of ${ofKind(observations, "granted").length} short leases`,
  ].join("; ");
}
