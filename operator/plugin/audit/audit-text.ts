import type { AuditKey, CallLine } from "../../../server/policy/audit-line.ts";
import { formatTable, printable } from "../output.ts";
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

/**
 * Returns the arguments with which `undo` shows the keys of the last deletion, or undefined if there is none. It skips
 * the end of a lease, because `undo` does not bring back keys that had one.
 */
export function undoArguments(lines: readonly CallLine[], prefix: string): string | undefined {
  const deletion = lines.findLast(
    ({ changed, target, keys = [], omitted }) =>
      changed !== undefined && !target?.["lease"] && (keys.some(isDeletion) || (omitted?.deletions ?? 0) > 0),
  );
  if (deletion?.revision === undefined) return undefined;
  const { keys = [], omitted } = deletion;
  const deleted = [
    ...keys.filter(isDeletion).map(({ key }) => key),
    ...(omitted ? [omitted.first, omitted.last ?? ""] : []),
  ];
  const common = commonPlainPrefix(deleted);
  return `--prefix ${shellWord(common.startsWith(prefix) ? common : prefix)} --to ${String(deletion.revision - 1)}`;
}

function subjects({ keys = [], omitted, target = {} }: CallLine): readonly string[] {
  const targets = Object.entries(target).map(([name, value]) => `${name}=${value}`);
  const rest =
    omitted &&
    `${String(omitted.count)} more (${String(omitted.deletions)} deletions), from ${omitted.first} to ${omitted.last ?? "the end"}`;
  const rows = [...keys.map(keyCell), ...(rest === undefined ? [] : [rest])];
  if (rows.length === 0) return [targets.join(" ") || NONE];
  return rows.map((row) => [row, ...targets].join(" "));
}

function keyCell({ action, key, rangeEnd, truncated }: AuditKey): string {
  const end = rangeEnd === undefined ? "" : ` to ${rangeEnd === "\\x00" ? "the end" : rangeEnd}`;
  return `${action} ${key}${end}${truncated ? " (truncated)" : ""}`;
}

function isDeletion({ action }: AuditKey): boolean {
  return action === "delete";
}

/** Returns the start that all keys share, up to the first character that a shell or a terminal might interpret. */
function commonPlainPrefix([first = "", ...others]: readonly string[]): string {
  let prefix = /^[\w@%+=:,./-]*/.exec(first)?.[0] ?? "";
  for (const other of others) while (!other.startsWith(prefix)) prefix = prefix.slice(0, -1);
  return prefix;
}

function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

function toSeconds(time: string): string {
  return time.replace(/\.\d+Z$/, "Z");
}
