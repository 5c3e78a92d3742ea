import { formatTable } from "../../../server/cli/io/terminal-text.ts";
import { usedShare, type LimitUsage } from "./limit-usage.ts";
import { formatBytes } from "../../../server/lib/base/format-bytes.ts";

/** Renders the first `maxRows` limits as a table, each beside its usage. */
export function limitTable(limits: readonly LimitUsage[], maxRows: number): string {
  const table = formatTable([
    ["TENANT", "LIMIT", "USED", "MAXIMUM", "SHARE", "REFUSED"],
    ...limits.slice(0, maxRows).map(cells),
  ]);
  if (limits.length <= maxRows) return table;
  return `${table}Showing ${String(maxRows)} of ${String(limits.length)} limits. Raise --limit, or set --prefix.\n`;
}

function cells(usage: LimitUsage): readonly string[] {
  const { prefix, user = "", limit, used, maximum, refused } = usage;
  const amount = (value: number): string =>
    /bytes/i.test(limit) ? formatBytes(value) : String(Number(value.toFixed(1)));
  const share = usedShare(usage);
  return [
    prefix === undefined ? `user ${user}` : prefix || "(all keys)",
    limit,
    used === undefined ? "-" : amount(used),
    amount(maximum),
    share === undefined ? "-" : `${String(Math.floor(100 * share))}%`,
    String(refused),
  ];
}
