import { formatBytes } from "../../lib/base/format-bytes.ts";
import type { KeyLoad, ReportResponse } from "../../lib/proto/gen/kvorum_activity_pb.js";
import { printable } from "../io/terminal-text.ts";
import type { Finding } from "./finding.ts";
import { clientName, clientText, figure, memberName, percent } from "./member-figures.ts";

/** A member counts as loaded only if its own clients take this share of the thread's time. */
const CLIENTS_SHARE = 0.15;
/**
 * Its thread must also be this busy, unless one operation on one prefix takes the clients' share alone. Writers wait for
 * the disks and the peers, so a flood of writes can leave the thread idle for most of the time.
 */
const BUSY_SHARE = 0.5;
/** One client, prefix or key is named if it has this much of the load of which it is a part. */
const DOMINANT_SHARE = 0.4;
/** A client counts as not reading once its responses have waited this long. */
const UNREAD_SECONDS = 3;

/** Names the client and the keys that keep a member's thread busy. */
export function findLoad(report: ReportResponse): readonly Finding[] {
  const { seconds, clients } = report;
  const clientSeconds = clients.reduce((sum, { threadSeconds }) => sum + threadSeconds, 0);
  if (clientSeconds < CLIENTS_SHARE * seconds) return [];
  const member = memberName(report.name, report.memberId);
  const dominant = heaviest(clients, clientSeconds);
  const client = dominant && clientName(dominant.caller);
  const isOwn = ({ caller }: KeyLoad): boolean =>
    caller?.address === dominant?.caller?.address && caller?.user === dominant?.caller?.user;
  const work = dominant
    ? heaviest(report.work.filter(isOwn), dominant.threadSeconds)
    : heaviest(report.prefixes, clientSeconds);
  if (report.busySeconds < BUSY_SHARE * seconds && (work?.threadSeconds ?? 0) < CLIENTS_SHARE * seconds) return [];
  const hotKey = work && findHotKey(report, work);
  const bytesPerSecond = formatBytes((work?.bytes ?? dominant?.sentBytes ?? 0) / seconds);
  const who = client ? clientText(client) : "a crowd of clients";
  const what = work
    ? `${work.operation}s ${targetText(work, hotKey)} (${figure(work.count / seconds)}/s, ${bytesPerSecond}/s)`
    : `makes ${figure((dominant?.calls ?? report.calls) / seconds)} calls a second${dominant ? ` and gets ${bytesPerSecond}/s` : ""}`;
  return [
    {
      cause: "load",
      members: [member],
      ...(client && { client }),
      ...(work && { operation: work.operation, prefix: printable(work.key) }),
      ...(hotKey && { key: printable(hotKey.key) }),
      text: `${who} ${what}, and keeps ${member} ${percent(report.busySeconds / seconds)} busy`,
      remedy:
        work?.operation === "list"
          ? "Make it watch these keys instead, or limit its reads with a policy"
          : "Make it call less often, or limit its rate with a policy",
    },
  ];
}

/** Names the clients that leave their responses unread. */
export function findUnread(report: ReportResponse): readonly Finding[] {
  const member = memberName(report.name, report.memberId);
  const [worst] = report.clients.toSorted((a, b) => b.unreadSeconds - a.unreadSeconds);
  if (!worst || worst.unreadSeconds < UNREAD_SECONDS) return [];
  const client = clientName(worst.caller);
  const seconds = figure(Math.min(worst.unreadSeconds, report.seconds));
  const text = `${clientText(client)} has left responses from ${member} unread for ${seconds} s`;
  return [
    { cause: "client", members: [member], client, text, remedy: "Check that client's CPU, network and watch loop" },
  ];
}

function heaviest<T extends { readonly threadSeconds: number }>(rows: readonly T[], total: number): T | undefined {
  const [first] = rows.toSorted((a, b) => b.threadSeconds - a.threadSeconds);
  return first && first.threadSeconds >= DOMINANT_SHARE * total ? first : undefined;
}

function findHotKey({ keys }: ReportResponse, work: KeyLoad): KeyLoad | undefined {
  const isUnderPrefix = (key: Uint8Array): boolean => Buffer.compare(key.subarray(0, work.key.length), work.key) === 0;
  return keys.find(
    ({ operation, key, count }) =>
      operation === work.operation && isUnderPrefix(key) && count >= DOMINANT_SHARE * work.count,
  );
}

function targetText({ key, operation }: KeyLoad, hotKey: KeyLoad | undefined): string {
  if (hotKey) return `the key ${printable(hotKey.key)}`;
  if (key.length === 0) return "keys";
  return operation === "list" ? printable(key) : `keys under ${printable(key)}`;
}
