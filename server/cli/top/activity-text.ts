import { CALL_WAITS, type CallWait } from "../../lib/base/call-usage.ts";
import { formatBytes } from "../../lib/base/format-bytes.ts";
import { formatTable } from "../io/terminal-text.ts";
import type { ActivitySummary, SlowCallRow } from "./activity-summary.ts";
import type { Finding } from "./finding.ts";
import { clientText, figure, percent, totalMs, type MemberFigures } from "./member-figures.ts";

const WAIT_NAMES: Readonly<Record<CallWait, string>> = {
  disk: "disk",
  peers: "peers",
  store: "store",
  eventLoop: "event loop",
  memory: "memory",
  rateLimit: "rate limit",
};
/** A slow call shows only the waits that took at least this share of it. */
const SHOWN_WAIT_SHARE = 0.1;
/** A longer key loses its middle, because it would widen every row of its table. */
const MAX_KEY_WIDTH = 100;

/** Renders a summary for a terminal: the causes first, and then the tables that have rows. */
export function activityText(summary: ActivitySummary): string {
  const { members, clients, mostWritten, mostRead, largest, slowest } = summary;
  const waitHeadings = CALL_WAITS.map((wait) => WAIT_NAMES[wait].toUpperCase());
  const seconds = figure(Math.max(...members.map((member) => member.seconds)));
  return [
    verdict(summary),
    `The last ${seconds} s. Each wait is the mean of a call, in milliseconds.\n` +
      table(["MEMBER", "CALLS/S", ...waitHeadings, "THREAD", "WAL", "ROUND TRIP"], members.map(memberCells)),
    table(
      ["CLIENT", "CALLS/S", "IN/S", "OUT/S", "WATCHES", "THREAD", "UNREAD"],
      clients.map((row) => [
        clientText(row),
        figure(row.callsPerSecond),
        formatBytes(row.receivedBytesPerSecond),
        formatBytes(row.sentBytesPerSecond),
        figure(row.watches),
        percent(row.threadShare),
        row.unreadSeconds > 0 ? `${figure(row.unreadSeconds)} s` : "-",
      ]),
    ),
    table(["MOST WRITTEN", "WRITES/S", "BYTES/S"], keyCells(mostWritten)),
    table(["MOST READ", "READS/S", "BYTES/S"], keyCells(mostRead)),
    table(
      ["LARGEST VALUE", "BYTES"],
      largest.map(({ key, bytes }) => [shortened(key), formatBytes(bytes)]),
    ),
    table(["SLOWEST CALL", "MEMBER", "CLIENT", "ENDED (UTC)", "TOOK", "WAITED FOR"], slowest.map(slowCallCells)),
  ]
    .filter(Boolean)
    .join("\n");
}

function verdict({ findings, members, membersWithoutReport }: ActivitySummary): string {
  const lines = findings.map((finding, index) => findingLine(index === 0 ? "Main cause" : "Also", finding));
  const callsPerSecond = members.reduce((sum, member) => sum + member.callsPerSecond, 0);
  const ms = members.reduce((sum, member) => sum + member.callsPerSecond * totalMs(member.waitsMs), 0) / callsPerSecond;
  const calls = callsPerSecond > 0 ? `A call took ${figure(ms)} ms on average.` : "There were no reads or writes.";
  if (lines.length === 0) lines.push(`Nothing is slow. ${calls}\n`);
  if (membersWithoutReport.length > 0) lines.push(`This leaves out ${membersWithoutReport.join(" and ")}.\n`);
  return lines.join("");
}

function findingLine(label: string, { text, remedy }: Finding): string {
  return `${label}: ${text}.\n  ${remedy.replace(/\.?$/, ".")}\n`;
}

function memberCells(member: MemberFigures): readonly string[] {
  const roundTrips = Object.values(member.roundTripsMs);
  return [
    member.isLeader ? `${member.name} (leader)` : member.name,
    figure(member.callsPerSecond),
    ...CALL_WAITS.map((wait) => figure(member.waitsMs[wait])),
    percent(member.threadShare),
    `${figure(member.walMs)} ms`,
    roundTrips.length > 0 ? `${figure(Math.max(...roundTrips))} ms` : "-",
  ];
}

/** The groups come first, each with a star, and then the single keys. */
function keyCells({ prefixes, keys }: ActivitySummary["mostRead"]): readonly (readonly string[])[] {
  const rows = [...prefixes.map((row) => ({ ...row, key: `${row.key}*` })), ...keys];
  return rows.map(({ key, operation, perSecond, bytesPerSecond }) => [
    operation === "list" ? `${shortened(key)} (lists)` : shortened(key),
    figure(perSecond),
    formatBytes(bytesPerSecond),
  ]);
}

function slowCallCells(call: SlowCallRow): readonly string[] {
  const { waitsMs, durationMs } = call;
  const waits = CALL_WAITS.filter((wait) => waitsMs[wait] >= SHOWN_WAIT_SHARE * durationMs)
    .toSorted((a, b) => waitsMs[b] - waitsMs[a])
    .map((wait) => `${WAIT_NAMES[wait]} ${figure(waitsMs[wait])} ms`);
  const name = `${call.method} ${shortened(call.key)}${call.code === 0 ? "" : " (failed)"}`;
  return [name, call.member, clientText(call), call.time.slice(11, 19), `${figure(durationMs)} ms`, waits.join(", ")];
}

function shortened(key: string): string {
  if (key.length <= MAX_KEY_WIDTH) return key;
  return `${key.slice(0, MAX_KEY_WIDTH / 2)}...${key.slice(-MAX_KEY_WIDTH / 2 + 3)}`.toWellFormed();
}

function table(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  return rows.length > 0 ? formatTable([headings, ...rows]) : "";
}
