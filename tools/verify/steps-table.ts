import type { MeasuredSeconds } from "./measured-seconds.ts";
import type { Step } from "./step.ts";
import { resultNames } from "./lists.ts";

/** Formats each step's name, duration, purpose and needs as a line. A step with parts takes the sum of theirs. */
export function stepsTable(steps: readonly Step[], measured: MeasuredSeconds): string {
  const rows = steps.map((step) => {
    const { name, purpose, needs } = step;
    const seconds = resultNames(step).flatMap((result) => measured[result] ?? []);
    const duration = seconds.length === 0 ? "?" : formatSeconds(seconds.reduce((sum, value) => sum + value));
    return [name, duration, purpose, needs.join(", ") || "only Node"];
  });
  const table = [["NAME", "TAKES", "PURPOSE", "NEEDS"], ...rows];
  const width = (column: number): number => Math.max(...table.map((row) => row[column]?.length ?? 0));
  const lines = table.map((row) =>
    row
      .map((cell, column) => cell.padEnd(width(column)))
      .join("  ")
      .trimEnd(),
  );
  const total = `Together they take ${describeTotal(steps, measured)}.`;
  return [...lines, "", `${total} The durations are from two slow or busy cores, and "?" marks a missing one.`].join(
    "\n",
  );
}

/** Returns the sum of the steps' durations, and the number of steps and scenarios that it lacks. */
export function describeTotal(steps: readonly Step[], measured: MeasuredSeconds): string {
  const names = steps.flatMap(resultNames);
  const seconds = names.flatMap((name) => measured[name] ?? []);
  const total = formatSeconds(seconds.reduce((sum, value) => sum + value, 0));
  const missing = names.length - seconds.length;
  return missing === 0 ? total : `${total}, and ${String(missing)} unmeasured steps or scenarios`;
}

function formatSeconds(seconds: number): string {
  if (seconds >= 2 * 3600) return `${(seconds / 3600).toFixed(1)} h`;
  return seconds < 100 ? `${String(Math.max(1, seconds))} s` : `${String(Math.round(seconds / 60))} min`;
}
