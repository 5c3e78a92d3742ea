import { BYTES_PER_OPERATION } from "../../api/activity/load.ts";
import type { CallWait } from "../../lib/base/call-usage.ts";
import type { ReportResponse } from "../../lib/proto/gen/kvorum_activity_pb.js";
import { printable } from "../io/terminal-text.ts";
import { findCauses } from "./find-causes.ts";
import type { Finding } from "./finding.ts";
import { clientName, memberFigures, memberName, rounded, totalMs, waitsInMs } from "./member-figures.ts";
import type { ClientName, MemberFigures } from "./member-figures.ts";
import type { MemberAnswer } from "./read-report.ts";

export const DEFAULT_ROWS = 5;

/** A client's load on all members. `threadShare` is that of the member on which it is highest. */
export interface ClientRow extends ClientName {
  readonly callsPerSecond: number;
  readonly receivedBytesPerSecond: number;
  readonly sentBytesPerSecond: number;
  readonly watches: number;
  readonly threadShare: number;
  readonly unreadSeconds: number;
}

export interface KeyRow {
  /** A key, or the prefix of a group of keys. */
  readonly key: string;
  readonly operation: string;
  readonly perSecond: number;
  readonly bytesPerSecond: number;
}

export interface SlowCallRow extends ClientName {
  readonly time: string;
  readonly member: string;
  readonly method: string;
  readonly key: string;
  readonly bytes: number;
  readonly code: number;
  readonly durationMs: number;
  readonly waitsMs: Readonly<Record<CallWait, number>>;
}

/** What `top` shows of a cluster's last minute, as text or as data. Every name in it is printable. */
export interface ActivitySummary {
  readonly findings: readonly Finding[];
  readonly members: readonly MemberFigures[];
  readonly membersWithoutReport: readonly string[];
  readonly clients: readonly ClientRow[];
  readonly mostWritten: { readonly prefixes: readonly KeyRow[]; readonly keys: readonly KeyRow[] };
  readonly mostRead: { readonly prefixes: readonly KeyRow[]; readonly keys: readonly KeyRow[] };
  readonly largest: readonly { readonly key: string; readonly bytes: number }[];
  readonly slowest: readonly SlowCallRow[];
}

/** Merges the members' reports. Each ranking gets at most `rows` rows. */
export function summarizeActivity(answers: readonly MemberAnswer[], rows: number): ActivitySummary {
  // Two endpoints may lead to one member.
  const byId = new Map(answers.flatMap((it) => ("report" in it ? [[it.report.memberId, it.report] as const] : [])));
  const reports = [...byId.values()].toSorted((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  const others = reports.flatMap(({ members }) => members).filter(({ id }) => !byId.has(id));
  const top = <T>(all: readonly T[], score: (row: T) => number): readonly T[] =>
    all.toSorted((a, b) => score(b) - score(a)).slice(0, rows);
  const keys = (ranking: "prefixes" | "keys", isWrite: boolean): readonly KeyRow[] =>
    top(
      keyRows(reports, ranking).filter(({ operation }) => (operation === "write") === isWrite),
      ({ perSecond, bytesPerSecond }) => perSecond + bytesPerSecond / BYTES_PER_OPERATION,
    );
  const values = reports.flatMap(({ largest }) => largest.map(({ key, bytes }) => ({ key: printable(key), bytes })));
  return {
    findings: [...answers.flatMap(findSilence), ...findCauses(reports)],
    members: reports.map(memberFigures),
    membersWithoutReport: [...new Set(others.map(({ name, id }) => memberName(name, id)))].toSorted(),
    clients: top(clientRows(reports), (row) => row.threadShare + row.unreadSeconds / 60 + row.watches / 1e6),
    mostWritten: { prefixes: keys("prefixes", true), keys: keys("keys", true) },
    mostRead: { prefixes: keys("prefixes", false), keys: keys("keys", false) },
    largest: top(
      merge(values, ["key"], (a, b) => (a.bytes > b.bytes ? a : b)),
      ({ bytes }) => bytes,
    ),
    slowest: top(reports.flatMap(slowCallRows), ({ durationMs }) => durationMs),
  };
}

function findSilence(answer: MemberAnswer): readonly Finding[] {
  if ("report" in answer || answer.kind !== "silent") return [];
  const [source, remedy] = [printable(Buffer.from(answer.source)), printable(Buffer.from(answer.failure))];
  return [{ cause: "silentMember", members: [source], text: `${source} does not respond`, remedy }];
}

function clientRows(reports: readonly ReportResponse[]): readonly ClientRow[] {
  const all = reports.flatMap(({ clients, seconds }) =>
    clients.map((load) => ({
      ...clientName(load.caller),
      callsPerSecond: rounded(load.calls / seconds),
      receivedBytesPerSecond: Math.round(load.receivedBytes / seconds),
      sentBytesPerSecond: Math.round(load.sentBytes / seconds),
      watches: load.watches,
      threadShare: rounded(load.threadSeconds / seconds),
      unreadSeconds: load.unreadSeconds,
    })),
  );
  return merge(all, ["user", "address"], (a, b) => ({
    ...a,
    callsPerSecond: rounded(a.callsPerSecond + b.callsPerSecond),
    receivedBytesPerSecond: a.receivedBytesPerSecond + b.receivedBytesPerSecond,
    sentBytesPerSecond: a.sentBytesPerSecond + b.sentBytesPerSecond,
    watches: a.watches + b.watches,
    threadShare: Math.max(a.threadShare, b.threadShare),
    unreadSeconds: a.unreadSeconds + b.unreadSeconds,
  }));
}

function keyRows(reports: readonly ReportResponse[], ranking: "prefixes" | "keys"): readonly KeyRow[] {
  const all = reports.flatMap((report) =>
    report[ranking].map(({ key, operation, count, bytes }) => ({
      key: printable(key),
      operation,
      perSecond: rounded(count / report.seconds),
      bytesPerSecond: Math.round(bytes / report.seconds),
    })),
  );
  return merge(all, ["key", "operation"], (a, b) => ({
    ...a,
    perSecond: rounded(a.perSecond + b.perSecond),
    bytesPerSecond: a.bytesPerSecond + b.bytesPerSecond,
  }));
}

function slowCallRows({ name, memberId, slowest }: ReportResponse): readonly SlowCallRow[] {
  return slowest.map(({ caller, endUnixSeconds, method, key, bytes, code, waits }) => {
    const [time, waitsMs] = [new Date(endUnixSeconds * 1000).toISOString(), waitsInMs(waits, 1)];
    const call = { method, key: printable(key), bytes, code, durationMs: totalMs(waitsMs), waitsMs };
    return { time, member: memberName(name, memberId), ...clientName(caller), ...call };
  });
}

/** Combines the rows that agree in the given fields. */
function merge<T>(all: readonly T[], fields: readonly (keyof T)[], combine: (a: T, b: T) => T): readonly T[] {
  const groups = Map.groupBy(all, (row) => JSON.stringify(fields.map((field) => row[field])));
  return [...groups.values()].map((group) => group.reduce(combine));
}
