import type { AuditKey, CallLine } from "../../../server/state/policy/audit-line.ts";
import { formatTable, printable } from "../../../server/cli/io/terminal-text.ts";
import type { LogCoverage } from "./read-audit-logs.ts";

const NONE = "-";

/** Formats audit lines as a table with one row for each key. */
export function linesTable(lines: readonly CallLine[]): string {
  const rows = lines.flatMap((line) => {
    const { time, user, certificate, address, method, revision, result, error } = line;
    const outcome = error === undefined ? result : `${result} (${error})`;
    const call = [
      toSeconds(time),
      user ?? certificate ?? NONE,
      address ?? NONE,
      method,
      outcome,
      String(revision ?? NONE),
    ];
    return subjects(line).map((subject) => [...call, subject].map((cell) => printable(Buffer.from(cell))));
  });
  return formatTable([["TIME", "USER", "ADDRESS", "METHOD", "RESULT", "REVISION", "KEY"], ...rows]);
}

/** Formats the period and the missing lines of each log. */
export function coverageTable(logs: readonly LogCoverage[]): string {
  const rows = logs.map(({ member, isPrevious, from, to, droppedLines, damagedLines }) => [
    isPrevious ? `${member} (previous)` : member,
    toSeconds(from),
    toSeconds(to),
    String(droppedLines),
    String(damagedLines),
  ]);
  return formatTable([["LOG", "FROM", "TO", "DROPPED", "DAMAGED"], ...rows]);
}

/** Returns the number of keys that a call changed, and that its line neither lists nor summarizes. */
export function hiddenKeyCount({ changed = 0, keys = [], omitted }: CallLine): number {
  const listed = keys.filter(({ action }) => action === "put" || action === "delete").length;
  return Math.max(0, changed - listed - (omitted?.count ?? 0));
}

/** Returns a text such as `3 more keys`. */
export function moreKeys(count: number): string {
  return `${String(count)} more ${count === 1 ? "key" : "keys"}`;
}

/** Removes the fraction of a second from a time. */
export function toSeconds(time: string): string {
  return time.replace(/\.\d+Z$/, "Z");
}

function subjects(line: CallLine): readonly string[] {
  const { keys = [], omitted, target = {} } = line;
  const targets = Object.entries(target).map(([name, value]) => `${name}=${value}`);
  const rest =
    omitted &&
    `${String(omitted.count)} more (${String(omitted.deletions)} deletions), from ${omitted.first} to ${omitted.last ?? "the end"}`;
  const hidden = hiddenKeyCount(line);
  const rows = [
    ...keys.map(keyCell),
    ...(rest === undefined ? [] : [rest]),
    ...(hidden > 0 ? [`${moreKeys(hidden)}, not shown`] : []),
  ];
  if (rows.length === 0) return [targets.join(" ") || NONE];
  return rows.map((row) => [row, ...targets].join(" "));
}

function keyCell({ action, key, rangeEnd, truncated }: AuditKey): string {
  const end = rangeEnd === undefined ? "" : ` to ${rangeEnd === "\\x00" ? "the end" : rangeEnd}`;
  return `${action} ${key}${end}${truncated ? " (truncated)" : ""}`;
}
