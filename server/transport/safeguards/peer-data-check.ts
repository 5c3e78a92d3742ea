import type { IncomingHttpHeaders } from "node:http";
import { hexId, type Index, type NodeId } from "../../base/ids.ts";
import type { DataMismatch } from "../../ports/peer-handlers.ts";
import { getHeader, parseHexId } from "../network-identity.ts";
import { PeerProcessCheck, type PeerProcessCheckOptions } from "./peer-process-check.ts";

/** Which logs the other members have; a founder that comes with another one has lost its disk. */
export interface PeerLogs {
  logId(member: NodeId): string | undefined;
  /** The one that it founded the cluster with, if that is known. */
  bootstrapLogId(member: NodeId): string | undefined;
  recordLogId(member: NodeId, log: string, isBootstrapLog: boolean): void;
  appliedIndex(member: NodeId): Index;
  recordAppliedIndex(member: NodeId, applied: Index): void;
}

export interface PeerDataCheckOptions extends PeerProcessCheckOptions {
  readonly selfId: NodeId;
  /** What this member's log began after; undefined if it joined a running cluster, or if that is not known. */
  readonly dataOrigin?: string | undefined;
  /** Tells this member's log from that which it may have had on another disk: 64 bits, hexadecimal. */
  readonly logId?: string | undefined;
  readonly logs?: PeerLogs | undefined;
  /** Whether this member knows a leader, so that its cluster works. */
  readonly hasLeader: () => boolean;
  readonly onRejoined: (member: NodeId) => void;
  readonly isKnown: (id: NodeId) => boolean;
}

/** Ours alone: in requests to raft endpoints and in the answers. A log is named with its member: another one may answer at a URL. */
const ORIGIN = "X-Kvorum-Data-Origin";
const LOG = "X-Kvorum-Log";
/** Which log the sender knows of whom it talks to. */
const KNOWN_LOG = "X-Kvorum-Known-Log";
/** The one that that member founded the cluster with. */
const FIRST_LOG = "X-Kvorum-First-Log";
/** How far that member had applied its log, on whichever disk. */
const KNOWN_APPLIED = "X-Kvorum-Known-Applied";
const HAS_LEADER = "X-Kvorum-Is-Led";

/**
 * Members compare their data before raft hears of each other. A founder begins with the same entries each time, so raft cannot tell
 * one that began after another snapshot, or that has forgotten on a new disk what it promised.
 */
export class PeerDataCheck {
  readonly processes: PeerProcessCheck;
  readonly #options: PeerDataCheckOptions;
  readonly #etcdMembers = new Set<NodeId>();

  constructor(options: PeerDataCheckOptions) {
    this.#options = options;
    this.processes = new PeerProcessCheck(options);
  }

  /** What this member says of its data to a peer. */
  headersFor(peer: NodeId | undefined): Readonly<Record<string, string>> {
    const { selfId, dataOrigin, logId, logs, hasLeader } = this.#options;
    const knownLog = peer === undefined ? undefined : logs?.logId(peer);
    const bootstrapLog = peer === undefined ? undefined : logs?.bootstrapLogId(peer);
    return {
      ...(bootstrapLog !== undefined && { [FIRST_LOG]: bootstrapLog }),
      ...(dataOrigin !== undefined && { [ORIGIN]: dataOrigin }),
      ...(logId !== undefined && { [LOG]: formatLogHeader(selfId, logId), ...this.processes.headersFor(peer) }),
      ...(peer !== undefined &&
        knownLog !== undefined && {
          [KNOWN_LOG]: formatLogHeader(peer, knownLog),
          [KNOWN_APPLIED]: String(logs?.appliedIndex(peer)),
        }),
      ...(hasLeader() && { [HAS_LEADER]: "true" }),
    };
  }

  /**
   * Why the sender of these headers and this member must not hear each other; undefined: they may. Whoever joins a running cluster
   * names no origin: it has seen to it that nobody needs what an earlier disk held (`data-dir/bootstrap/bootstrap`).
   */
  findMismatch(headers: IncomingHttpHeaders): DataMismatch | undefined {
    const { selfId, dataOrigin, logId, logs } = this.#options;
    const peerOrigin = getHeader(headers, ORIGIN);
    if (peerOrigin !== undefined && dataOrigin !== undefined && peerOrigin !== dataOrigin) return "origin";
    // A founder's first disk may come back after a start without it: then it is an older copy.
    const recordedLog = parseLogHeader(headers, KNOWN_LOG);
    const isLogUnrecorded = logId !== undefined && recordedLog?.member === selfId && recordedLog.log !== logId;
    if (isLogUnrecorded && dataOrigin !== undefined && (getHeader(headers, FIRST_LOG) ?? logId) !== logId)
      return getHeader(headers, HAS_LEADER) === undefined ? "self-lost-disk" : "superseded";
    const peerLog = parseLogHeader(headers, LOG);
    const bootstrapLog = peerLog && logs?.bootstrapLogId(peerLog.member);
    if (peerOrigin !== undefined && bootstrapLog !== undefined && peerLog?.log !== bootstrapLog)
      return "peer-lost-disk";
    return isLogUnrecorded ? "rejoin-pending" : undefined;
  }

  /** The same for a peer of this cluster, whose log is then compared with this member's. */
  checkPeer(peer: NodeId, headers: IncomingHttpHeaders): DataMismatch | undefined {
    const { selfId, comparison, isKnown } = this.#options;
    const mismatch = this.findMismatch(headers);
    if (mismatch || parseLogHeader(headers, LOG)?.member !== peer) return mismatch;
    const applied = Number(getHeader(headers, KNOWN_APPLIED));
    if (parseLogHeader(headers, KNOWN_LOG)?.member === selfId && Number.isSafeInteger(applied))
      comparison.onRecordedIndex(peer, applied);
    return !isKnown(peer) || this.processes.compareLogs(peer, headers) ? undefined : "diverged";
  }

  recordAppliedIndex(member: NodeId, applied: Index): void {
    this.#options.logs?.recordAppliedIndex(member, applied);
  }

  /** Whether a member was last heard without these headers. */
  isEtcd(member: NodeId): boolean {
    return this.#etcdMembers.has(member);
  }

  /** Remembers the log of a member that may be heard. */
  recordPeer(member: NodeId, headers: IncomingHttpHeaders): void {
    const { logs, onRejoined, onEntriesLost } = this.#options;
    const peerLog = parseLogHeader(headers, LOG);
    if (peerLog) this.#etcdMembers.delete(member);
    else this.#etcdMembers.add(member);
    if (!logs || peerLog?.member !== member) return;
    const knownLog = logs.logId(member);
    if (knownLog === peerLog.log) return;
    logs.recordLogId(member, peerLog.log, getHeader(headers, ORIGIN) !== undefined);
    if (knownLog === undefined) return;
    onEntriesLost(member);
    onRejoined(member);
  }
}

function formatLogHeader(member: NodeId, log: string): string {
  return `${hexId(member)} ${log}`;
}

function parseLogHeader(headers: IncomingHttpHeaders, name: string) {
  const [, id = "", log = ""] = /^([0-9a-f]{1,16}) ([0-9a-f]{1,16})$/.exec(getHeader(headers, name) ?? "") ?? [];
  const member = parseHexId(id);
  return member === undefined ? undefined : { member, log };
}
