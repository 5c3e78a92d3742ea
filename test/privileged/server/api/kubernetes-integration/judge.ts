/** What one run of a top-level Go test left behind. */
export interface TestRun {
  /** Whether the test program exited with 0, and each of its servers responded at the end. */
  readonly isPassed: boolean;
  /** The outcome of the test and of each subtest that ended, by full name. */
  readonly cases: ReadonlyMap<string, CaseOutcome>;
  /** How many revisions the test wrote to the servers that it took from the PATH. */
  readonly writes: number;
  /** How many of those servers did not respond at the end. */
  readonly lostServers: number;
}

export type CaseOutcome = "PASS" | "FAIL" | "SKIP";

/** The results of a test, in the words of the summary. Only `failed` fails the step. */
export const RESULTS = ["passed", "failed", "failed on both", "did not write to the server", "skipped"] as const;
export type Result = (typeof RESULTS)[number];

/** Parses the output of a Go test program that ran with `-test.v`. */
export function parseCases(log: string): ReadonlyMap<string, CaseOutcome> {
  const ends = log.matchAll(/--- (PASS|FAIL|SKIP): (\S+) \([\d.]+s\)$/gm);
  return new Map(Array.from(ends, ([, outcome, name = ""]) => [name, outcome as CaseOutcome]));
}

/** Parses a report of `observed-server.sh`, to which several servers may have added. An empty store has revision 1. */
export function parseReport(report: string): Pick<TestRun, "writes" | "lostServers"> {
  const writes = Array.from(report.matchAll(/"revision":(\d+)/g), ([, revision]) => Number(revision) - 1);
  const starts = report.match(/^started$/gm)?.length ?? 0;
  return { writes: writes.reduce((sum, count) => sum + count, 0), lostServers: starts - writes.length };
}

/**
 * Returns the result of a test, given its repetition on etcd if it failed. The program fails even after a test that
 * passed, if a goroutine outlives the test by five seconds. That is ignored if it happens on etcd too.
 */
export function judge(test: string, run: TestRun, onEtcd: TestRun | undefined): Result {
  if (!run.isPassed && (onEtcd === undefined || isWorse(run, onEtcd))) return "failed";
  const outcome = run.cases.get(test);
  if (outcome === "SKIP") return "skipped";
  if (outcome !== "PASS" || run.lostServers > 0) return run.isPassed ? "failed" : "failed on both";
  return run.writes > 0 ? "passed" : "did not write to the server";
}

/** A failure on etcd excuses a failed run only if everything that passed on etcd passed in that run too. */
function isWorse(run: TestRun, onEtcd: TestRun): boolean {
  if (onEtcd.isPassed || run.lostServers > onEtcd.lostServers) return true;
  return [...onEtcd.cases].some(([name, outcome]) => outcome === "PASS" && run.cases.get(name) !== "PASS");
}
