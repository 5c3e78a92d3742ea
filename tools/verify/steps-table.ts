import type { MeasuredSeconds } from "./measured-seconds.ts";
import { isNamedBy } from "./select-steps.ts";
import type { Step } from "./step.ts";

/** Formats each step's name, duration, purpose and needs as a line. A step with parts takes the sum of theirs. */
export function stepsTable(steps: readonly Step[], measured: MeasuredSeconds): string {
  const rows = steps.map(({ name, purpose, needs }) => {
    const seconds = Object.entries(measured).flatMap(([key, value]) => (isNamedBy(name, key) ? [value] : []));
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
  return [
    ...lines,
    "",
    'The durations are from two slow or busy cores. "?" marks a step that has not been measured.',
  ].join("\n");
}

function formatSeconds(seconds: number): string {
  return seconds < 100 ? `${String(Math.max(1, seconds))} s` : `${String(Math.round(seconds / 60))} min`;
}
