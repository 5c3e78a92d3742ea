import { CALL_WAITS, type CallWait } from "../../lib/base/call-usage.ts";
import type { Caller, ReportResponse, Waits } from "../../lib/proto/gen/kvorum_activity_pb.js";
import { printable } from "../io/terminal-text.ts";

/** One member's last minute. A share is a fraction of that time. */
export interface MemberFigures {
  readonly name: string;
  readonly isLeader: boolean;
  readonly seconds: number;
  readonly callsPerSecond: number;
  /** The mean wait of a call. */
  readonly waitsMs: Readonly<Record<CallWait, number>>;
  /** The total time for which clients have left responses unread. */
  readonly unreadSeconds: number;
  readonly threadShare: number;
  readonly cpuWaitShare: number;
  readonly walMs: number;
  readonly roundTripsMs: Readonly<Record<string, number>>;
}

export function memberFigures(report: ReportResponse): MemberFigures {
  const { seconds, calls, waits, members } = report;
  const roundTrips = members.flatMap(({ name, id, roundTripSeconds }) =>
    roundTripSeconds === undefined ? [] : [[memberName(name, id), rounded(roundTripSeconds * 1000)] as const],
  );
  return {
    name: memberName(report.name, report.memberId),
    isLeader: report.leader === report.memberId,
    seconds: rounded(seconds),
    callsPerSecond: rounded(calls / seconds),
    waitsMs: waitsInMs(waits, Math.max(1, calls)),
    unreadSeconds: waits?.client ?? 0,
    threadShare: rounded(report.busySeconds / seconds),
    cpuWaitShare: rounded(report.cpuWaitSeconds / seconds),
    walMs: rounded(report.walSeconds * 1000),
    roundTripsMs: Object.fromEntries(roundTrips),
  };
}

export function waitsInMs(waits: Waits | undefined, calls: number): Record<CallWait, number> {
  const entries = CALL_WAITS.map((wait) => [wait, rounded(((waits?.[wait] ?? 0) * 1000) / calls)]);
  return Object.fromEntries(entries) as Record<CallWait, number>;
}

export function totalMs(waitsMs: Readonly<Record<CallWait, number>>): number {
  return rounded(CALL_WAITS.reduce((sum, wait) => sum + waitsMs[wait], 0));
}

/** A member has no name until it has started. */
export function memberName(name: string, id: bigint): string {
  return printable(Buffer.from(name)) || id.toString(16);
}

export interface ClientName {
  readonly user: string;
  readonly address: string;
}

/** Returns a client's printable name. A socket that accepts IPv6 too reports an IPv4 address with a prefix. */
export function clientName({ user = "", address = "" }: Partial<Caller> = {}): ClientName {
  const host = address.replace(/^::ffff:(?=[\d.]+$)/, "") || "unix socket";
  return { user: printable(Buffer.from(user)), address: printable(Buffer.from(host)) };
}

export function clientText({ user, address }: ClientName): string {
  return user ? `${user} at ${address}` : address;
}

export function rounded(value: number): number {
  return Number(value.toFixed(3));
}

/** Formats a number with one decimal if it is small, and with none otherwise. */
export function figure(value: number): string {
  return value.toLocaleString("en-US", { maximumFractionDigits: value < 10 ? 1 : 0 });
}

export function percent(share: number): string {
  return `${String(Math.round(100 * Math.min(1, share)))}%`;
}
