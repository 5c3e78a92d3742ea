/** The outcomes of the cases in a Go test run. */
export interface SuiteOutcomes {
  /**
   * The outcome of each case that has no subtests, sorted by name. The outcome `run` means that the case never
   * finished.
   */
  readonly leaves: ReadonlyMap<string, SuiteOutcome>;
}

/** The outcome of one case. */
export type SuiteOutcome = "run" | "pass" | "fail" | "skip";

const OUTCOMES: readonly string[] = ["run", "pass", "fail", "skip"] satisfies readonly SuiteOutcome[];

/** Parses the output of `go tool test2json`. */
export function parseSuiteOutcomes(log: string): SuiteOutcomes {
  const outcomes = new Map<string, SuiteOutcome>();
  for (const line of log.split("\n")) {
    if (!line.startsWith("{")) continue;
    const event = JSON.parse(line) as { readonly Test?: string; readonly Action: string };
    if (event.Test !== undefined && OUTCOMES.includes(event.Action)) {
      outcomes.set(event.Test, event.Action as SuiteOutcome);
    }
  }
  const parents = new Set([...outcomes.keys()].flatMap(ancestorNames));
  const leaves = [...outcomes].filter(([name]) => !parents.has(name));
  return { leaves: new Map(leaves.toSorted(([a], [b]) => (a < b ? -1 : 1))) };
}

function ancestorNames(name: string): readonly string[] {
  const segments = name.split("/");
  return segments.slice(1).map((_, index) => segments.slice(0, index + 1).join("/"));
}
