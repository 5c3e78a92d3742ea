import type { StepResult } from "./step-results.ts";

/** Formats the latest result of each step as a Markdown table, followed by the missed figures and the totals. */
export function resultsTable(names: readonly string[], results: readonly StepResult[]): string {
  const latest = new Map(results.map((result) => [result.name, result]));
  const shown = names.flatMap((name) => latest.get(name) ?? []);
  const failed = shown.filter((result) => result.failed > 0).length;
  return [
    "| Step | Commit | Result | Seconds | Switches |",
    "| --- | --- | --- | --: | --- |",
    ...names.map((name) => `| ${[name, ...cells(latest.get(name))].join(" | ")} |`),
    "",
    ...shown.flatMap(({ name, missed }) => missed.map((figure) => `${name} missed a figure: ${figure}`)),
    `Steps: ${String(shown.length - failed)} passed, ${String(failed)} failed, ${String(names.length - shown.length)} not run.`,
  ].join("\n");
}

function cells(result: StepResult | undefined): readonly string[] {
  if (!result) return ["", "not run", "", ""];
  const { commit, isModified, passed, failed, seconds, switches } = result;
  return [
    `${commit.slice(0, 8)}${isModified ? ", modified" : ""}`,
    failed === 0 ? `${String(passed)} passed` : `FAILED ${String(failed)} of ${String(passed + failed)}`,
    String(seconds),
    switches,
  ];
}
