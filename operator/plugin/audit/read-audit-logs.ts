import { AUDIT_LINE_START, type AuditLine, type CallLine } from "../../../server/state/policy/audit-line.ts";
import { memberContainerStatus } from "../../kube/member-container-status.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { MEMBER_CONTAINER } from "../../types/names.ts";
import { MAX_LOG_BYTES, readPodLog } from "../members/pod-log.ts";
import type { MemberPod, Session } from "../session.ts";
import { findPolicyLoads, type PolicyLoad } from "./policy-loads.ts";

/** Enough of a log's start to hold the timestamp of its first line. */
const TIMESTAMP_BYTES = 64;
/** The kubelet's message when it has lost a container's log. It arrives with the status 200. */
const LOST_LOG_TEXT = "unable to retrieve container logs";
/** If a log begins later than this after the start of its container, the kubelet has rotated it. */
const MAX_FIRST_LINE_DELAY_MS = 30_000;

/** What the plugin has read of one container's log. */
export interface LogCoverage {
  readonly member: string;
  /** Whether the container has exited, and the pod has or will have another one. */
  readonly isPrevious: boolean;
  /** The part of the requested period that the log covers. */
  readonly from: string;
  readonly to: string;
  /** The lines that the member reports as dropped. */
  readonly droppedLines: number;
  /** The audit lines that are not valid JSON, for example because the container runtime has mixed them with others. */
  readonly damagedLines: number;
}

/** The selected audit lines of all members, in no particular order. */
export interface AuditLogs {
  readonly lines: readonly CallLine[];
  readonly logs: readonly LogCoverage[];
  readonly policyLoads: readonly PolicyLoad[];
  /** One message for each log that could not be read. */
  readonly failures: readonly string[];
}

export interface AuditQuery {
  readonly sinceMs: number;
  /** Returns the part of a line that is of interest, if there is one. */
  readonly select: (line: CallLine) => CallLine | undefined;
}

/** One container of a member's pod. */
interface Container {
  readonly pod: MemberPod;
  readonly isPrevious: boolean;
  readonly startedAt: string | undefined;
  readonly finishedAt: string | undefined;
}

/** Reads the logs of a cluster's members one after the other, so that only one of them is in memory. */
export async function readAuditLogs(session: Session, cluster: EtcdCluster, query: AuditQuery): Promise<AuditLogs> {
  const pods = await session.pods(cluster.metadata.name);
  const failures = (cluster.status?.members ?? [])
    .filter(({ name }) => !pods.some(({ metadata }) => metadata.name === name))
    .map(({ name }) => `cannot read the log of ${name}: it has no pod`);
  const [lines, logs, policyLoads]: [(readonly CallLine[])[], LogCoverage[], PolicyLoad[]] = [[], [], []];
  for (const container of pods.flatMap(containersOf)) {
    if (container.finishedAt !== undefined && Date.parse(container.finishedAt) + 1000 < query.sinceMs) continue;
    try {
      const { selected, coverage, loads } = await readContainer(session, container, query);
      lines.push(selected);
      logs.push(coverage);
      policyLoads.push(...loads);
    } catch (error) {
      const log = `the ${container.isPrevious ? "previous " : ""}log of ${container.pod.metadata.name}`;
      failures.push(`cannot read ${log}: ${(error as Error).message}`);
    }
  }
  return { lines: lines.flat(), logs, policyLoads, failures };
}

function containersOf(pod: MemberPod): readonly Container[] {
  const { state, lastState } = memberContainerStatus(pod.status) ?? {};
  const startedAt = (state?.running ?? state?.terminated)?.startedAt;
  const current = { pod, isPrevious: false, startedAt, finishedAt: state?.terminated?.finishedAt };
  if (!lastState?.terminated) return [current];
  const previous = {
    pod,
    isPrevious: true,
    startedAt: lastState.terminated.startedAt,
    finishedAt: lastState.terminated.finishedAt,
  };
  // While a container waits for its restart, the kubelet returns the previous log for both requests.
  return state?.waiting ? [previous] : [previous, current];
}

async function readContainer(
  session: Session,
  { pod, isPrevious, startedAt, finishedAt }: Container,
  { sinceMs, select }: AuditQuery,
): Promise<{
  readonly selected: readonly CallLine[];
  readonly coverage: LogCoverage;
  readonly loads: readonly PolicyLoad[];
}> {
  const source = { container: MEMBER_CONTAINER, previous: isPrevious };
  const readAtMs = Date.now();
  const log = await readPodLog(session, pod, { ...source, sinceTime: new Date(sinceMs).toISOString() });
  if (log.startsWith(LOST_LOG_TEXT)) throw new Error("the kubelet no longer has it");
  // The start is read last. If the kubelet rotates the log in between, the period is too short instead of too long.
  const start = await readPodLog(session, pod, { ...source, timestamps: true, limitBytes: TIMESTAMP_BYTES });
  const texts = log.split("\n");
  const parsed = texts.flatMap((text) => (text.includes(AUDIT_LINE_START) ? [parseLine(text)] : []));
  const lines = parsed.filter((line) => line !== undefined).filter(({ time }) => Date.parse(time) >= sinceMs);
  const isCut = Buffer.byteLength(log) >= MAX_LOG_BYTES;
  const end = isCut ? lines.at(-1)?.time : finishedAt;
  const toMs = end === undefined ? readAtMs : Date.parse(end);
  const firstLineMs = Date.parse(start.split(" ", 1)[0] ?? "");
  const startedMs = Date.parse(startedAt ?? "");
  return {
    loads: findPolicyLoads(texts, firstLineMs >= sinceMs && firstLineMs - startedMs < MAX_FIRST_LINE_DELAY_MS),
    selected: lines.flatMap((line) => ("method" in line ? (select(line) ?? []) : [])),
    coverage: {
      member: pod.metadata.name,
      isPrevious,
      from: new Date(Math.min(toMs, Math.max(sinceMs, firstLineMs || toMs))).toISOString(),
      to: new Date(toMs).toISOString(),
      droppedLines: lines.reduce((total, line) => total + ("dropped" in line ? line.dropped : 0), 0),
      damagedLines: parsed.filter((line) => line === undefined).length,
    },
  };
}

/** Parses an audit line. It skips the start of an ordinary log line that the runtime has put before it. */
function parseLine(text: string): AuditLine | undefined {
  try {
    return JSON.parse(text.slice(text.lastIndexOf(AUDIT_LINE_START))) as AuditLine;
  } catch {
    return undefined;
  }
}
