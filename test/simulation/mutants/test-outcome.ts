/** The parts of vitest's JSON report that decide an outcome. */
export interface VitestReport {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly startTime: number;
    readonly endTime: number;
    /** Why the file did not load. Empty if it did. */
    readonly message: string;
    readonly assertionResults: readonly {
      readonly title: string;
      readonly status: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

/** The outcome of a run. A broken run says nothing about the tests, so it kills no mutant. */
export type TestOutcome =
  | { readonly kind: "passed"; readonly count: number }
  | { readonly kind: "failed"; readonly test: string; readonly error: string }
  | { readonly kind: "broken"; readonly reason: string };

/** Tells a test that noticed a bug from a patch that is not valid code. */
export function outcomeOf({ testResults }: VitestReport, isSuccess: boolean): TestOutcome {
  const loadError = testResults.find(({ message }) => message !== "")?.message;
  if (loadError !== undefined) return { kind: "broken", reason: loadError };
  const tests = testResults.flatMap(({ assertionResults }) => assertionResults);
  const failed = tests.find(({ status }) => status === "failed");
  const error = failed?.failureMessages[0]?.split("\n")[0] ?? "";
  if (error.includes("ReferenceError")) return { kind: "broken", reason: error };
  if (failed !== undefined) return { kind: "failed", test: failed.title, error };
  const count = tests.filter(({ status }) => status === "passed").length;
  if (count === 0) return { kind: "broken", reason: "no test ran" };
  return isSuccess ? { kind: "passed", count } : { kind: "broken", reason: "vitest failed outside the tests" };
}
