import { CALL_WAITS, type CallWait } from "../../lib/base/call-usage.ts";
import { STALL_MS } from "../../lib/base/io-latency.ts";
import type { ReportResponse } from "../../lib/proto/gen/kvorum_activity_pb.js";
import type { Finding } from "./finding.ts";
import { findLoad, findUnread } from "./load-findings.ts";
import { clientName, clientText, figure, memberFigures, memberName, percent, totalMs } from "./member-figures.ts";

/** A member lacks CPU time if it waits for a CPU for this share of the time. */
const CPU_WAIT_SHARE = 0.2;
/** Short waits are normal on a shared machine, so they count only from this share, or if a call waits this long for the thread. */
const SEVERE_CPU_WAIT_SHARE = 0.5;
const SLOW_EVENT_LOOP_MS = 10;
/** etcd asks for syncs of under 10 ms, and an append may have to wait for two. */
const SLOW_WAL_MS = 25;
/** A few appends say little about a disk, so their mean counts only if it amounts to a stall. */
const MIN_WAL_APPENDS = 10;
const SLOW_LINK_MS = 20;
/** Memory and rate limits delay only some calls, so they count if this many calls wait for them on average. */
const WAITING_CALLS = 0.2;
/** If nothing else explains it, a member counts as slow once its mean call takes this long. */
const SLOW_CALL_MS = 25;
/** The first calls after a start or an election are slow, and say nothing about a member. */
const MIN_CALLS = 20;

const WAITS: Readonly<Record<CallWait, readonly [name: string, remedy: string]>> = {
  disk: ["its disk", "Give it a faster disk, or one of its own"],
  peers: ["its peers", "Check the disks, the CPUs and the links of the other members"],
  store: ["reads from its store", "Give it a faster disk, or more memory for its caches"],
  eventLoop: ["its event loop", "Give it more CPU time, or spread the clients over the members"],
  memory: ["its memory budget", "Raise its memory limit, or make the clients read in pages"],
  rateLimit: ["a rate limit", "Raise that limit in the policy, or make the client call less often"],
};

/**
 * Returns the reasons why a cluster is slow, the main one first. A cause comes before those that it can produce: a load
 * takes the CPUs, and a member without CPU time seems to have a slow disk and slow links.
 */
export function findCauses(reports: readonly ReportResponse[]): readonly Finding[] {
  const cpu = reports.flatMap(findCpuShortage);
  const starved = new Set(cpu.flatMap(({ members }) => members));
  const findings = [
    ...findNoLeader(reports),
    ...cpu.filter(({ cause }) => cause === "cpuLimit"),
    ...reports.flatMap((report) => findQueue(report, "memory")),
    ...reports.toSorted((a, b) => b.busySeconds / b.seconds - a.busySeconds / a.seconds).flatMap(findLoad),
    ...cpu.filter(({ cause }) => cause === "cpu"),
    ...[...reports.flatMap(findSlowDisk), ...findSlowLinks(reports)].filter(
      ({ members }) => !members.some((member) => starved.has(member)),
    ),
  ];
  const unexplained = findings.length === 0 ? reports.flatMap(findLongestWait) : [];
  const limits = reports.flatMap((report) => findQueue(report, "rateLimit"));
  return [...findings, ...unexplained, ...limits, ...reports.flatMap(findUnread)];
}

function findNoLeader(reports: readonly ReportResponse[]): readonly Finding[] {
  const members = reports.filter(({ leader }) => leader === 0n).map(({ name, memberId }) => memberName(name, memberId));
  if (members.length === 0) return [];
  const text = `${members.join(" and ")} ${members.length > 1 ? "have" : "has"} no leader`;
  return [{ cause: "noLeader", members, text, remedy: "Start enough members for a quorum, or check their network" }];
}

function findCpuShortage(report: ReportResponse): readonly Finding[] {
  const { name, cpuWaitShare, waitsMs } = memberFigures(report);
  if (cpuWaitShare < CPU_WAIT_SHARE) return [];
  const [members, share] = [[name], percent(cpuWaitShare)];
  if (report.throttledSeconds >= report.cpuWaitSeconds / 2) {
    const text = `${name} is stopped by its CPU limit for ${share} of the time`;
    return [{ cause: "cpuLimit", members, text, remedy: "Raise or remove that limit" }];
  }
  if (cpuWaitShare < SEVERE_CPU_WAIT_SHARE && waitsMs.eventLoop < SLOW_EVENT_LOOP_MS) return [];
  const text = `${name} waits for a CPU for ${share} of the time, because its machine is busy`;
  return [{ cause: "cpu", members, text, remedy: "Raise its CPU request, or move other work away" }];
}

function findSlowDisk(report: ReportResponse): readonly Finding[] {
  const { name, walMs, waitsMs } = memberFigures(report);
  // The WAL's time leaves out only the thread's last stretch of work, so a busy thread lengthens it.
  if (walMs - waitsMs.eventLoop < (report.walAppends < MIN_WAL_APPENDS ? STALL_MS : SLOW_WAL_MS)) return [];
  const text = `${name} has a slow disk, on which a write to the WAL takes ${figure(walMs)} ms`;
  return [{ cause: "disk", members: [name], text, remedy: WAITS.disk[1] }];
}

/** A standby may be far away, so its links count only once it has calls that wait for them. */
function findSlowLinks(reports: readonly ReportResponse[]): readonly Finding[] {
  const links = reports.flatMap((report) => {
    const isVoter = report.members.some(({ id, isLearner }) => id === report.memberId && !isLearner);
    const from = memberFigures(report);
    if (!isVoter && (report.calls < MIN_CALLS || from.waitsMs.peers < SLOW_LINK_MS)) return [];
    return report.members
      .map(({ id, name, isLearner, roundTripSeconds = 0 }) => {
        return { ends: [from.name, memberName(name, id)], isLearner, ms: roundTripSeconds * 1000 };
      })
      .filter(({ isLearner, ms }) => !isLearner && ms >= SLOW_LINK_MS);
  });
  if (links.length === 0) return [];
  const all = [...new Set(links.flatMap(({ ends }) => ends))].toSorted();
  const common = all.filter((member) => links.every(({ ends }) => ends.includes(member)));
  const members = common.length > 0 ? common : all;
  const where = members.length === 1 ? `to ${members.join("")}` : `between ${members.join(" and ")}`;
  const text = `the network ${where} is slow, with round trips of up to ${figure(Math.max(...links.map(({ ms }) => ms)))} ms`;
  return [{ cause: "link", members, text, remedy: "Check that network, or place the members closer together" }];
}

function findQueue(report: ReportResponse, wait: "memory" | "rateLimit"): readonly Finding[] {
  const waiting = (report.waits?.[wait] ?? 0) / report.seconds;
  if (waiting < WAITING_CALLS) return [];
  const member = memberName(report.name, report.memberId);
  const amount = (load: ReportResponse["clients"][number]): number =>
    wait === "memory" ? load.sentBytes + load.receivedBytes : load.rateLimitSeconds;
  const client = clientName(report.clients.toSorted((a, b) => amount(b) - amount(a))[0]?.caller);
  const role = wait === "memory" ? "moves the most bytes" : "waits the most";
  const text = `on average ${figure(waiting)} calls on ${member} wait for ${WAITS[wait][0]}, and ${clientText(client)} ${role}`;
  return [{ cause: wait, members: [member], client, text, remedy: WAITS[wait][1] }];
}

function findLongestWait(report: ReportResponse): readonly Finding[] {
  const { name, waitsMs } = memberFigures(report);
  if (report.calls < MIN_CALLS || totalMs({ ...waitsMs, rateLimit: 0 }) < SLOW_CALL_MS) return [];
  const waits = CALL_WAITS.filter((wait) => wait !== "rateLimit");
  const cause = waits.reduce((longest, wait) => (waitsMs[wait] > waitsMs[longest] ? wait : longest));
  const text = `a call on ${name} waits ${figure(waitsMs[cause])} ms on average for ${WAITS[cause][0]}`;
  return [{ cause, members: [name], text, remedy: WAITS[cause][1] }];
}
