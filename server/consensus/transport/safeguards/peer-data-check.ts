import type { IncomingHttpHeaders } from "node:http";
import { hexId, type Index, type NodeId, parseHexId } from "../../../lib/base/ids.ts";
import type { DataMismatch } from "../../../lib/ports/peer-handlers.ts";
import { getHeader } from "../network-identity.ts";
import { PeerProcessCheck, type PeerProcessCheckOptions } from "./peer-process-check.ts";

/**
 * The recorded log IDs and applied indexes of the other members. A log ID is a random number that is chosen when a
 * member creates its log. An initial member that returns with another log ID has therefore lost its disk.
 */
export interface PeerLogs {
  logId(member: NodeId): string | undefined;
  /** Returns the ID of the log with which the member bootstrapped the cluster, if it is known. */
  bootstrapLogId(member: NodeId): string | undefined;
  recordLogId(member: NodeId, log: string, isBootstrapLog: boolean): void;
  appliedIndex(member: NodeId): Index;
  recordAppliedIndex(member: NodeId, applied: Index): void;
  /** Drops the records of members that were removed long ago. */
  forgetRemoved(isRemoved: (member: NodeId) => boolean): void;
}

export interface PeerDataCheckOptions extends PeerProcessCheckOptions {
  readonly selfId: NodeId;
  /**
   * Identifies the data that this member's log began with. Undefined if the member joined a running cluster, or if the
   * origin is unknown.
   */
  readonly dataOrigin?: string | undefined;
  /**
   * This member's log ID, as 64 bits in hexadecimal. It distinguishes the log from one that the member may have had on
   * another disk.
   */
  readonly logId?: string | undefined;
  readonly logs?: PeerLogs | undefined;
  /** Checks whether this member has a leader, which shows that its cluster works. */
  readonly hasLeader: () => boolean;
  readonly isStandby: () => boolean;
  readonly onRejoined: (member: NodeId) => void;
  readonly isKnown: (id: NodeId) => boolean;
}

/**
 * Kvorum's own headers, in requests to Raft endpoints and in their responses. A log ID is sent together with its member
 * ID, because a different member may respond at a URL.
 */
const ORIGIN_HEADER = "X-Kvorum-Data-Origin";
const LOG_ID_HEADER = "X-Kvorum-Log";
/** The log ID that the sender has recorded for the recipient. */
const KNOWN_LOG_HEADER = "X-Kvorum-Known-Log";
/** The ID of the log with which the recipient bootstrapped the cluster. */
const BOOTSTRAP_LOG_HEADER = "X-Kvorum-First-Log";
/**
 * The applied index that the sender has recorded for the recipient, regardless of which disk the recipient had at the
 * time.
 */
const KNOWN_APPLIED_HEADER = "X-Kvorum-Known-Applied";
const HAS_LEADER_HEADER = "X-Kvorum-Is-Led";
const IS_STANDBY_HEADER = "X-Kvorum-Is-Standby";

/**
 * Compares this member's data with a peer's before Raft receives the peer's messages. An initial member writes the same
 * first entries at every bootstrap. Raft therefore cannot detect that such a member was restored from another snapshot,
 * or that it has a new disk and has lost its votes and acknowledgements.
 */
export class PeerDataCheck {
  readonly processes: PeerProcessCheck;
  readonly #options: PeerDataCheckOptions;
  readonly #membersWithoutLogId = new Set<NodeId>();

  constructor(options: PeerDataCheckOptions) {
    this.#options = options;
    this.processes = new PeerProcessCheck(options);
  }

  /** Returns the headers that describe this member's data to a peer. */
  headersFor(peer: NodeId | undefined): Readonly<Record<string, string>> {
    const { selfId, dataOrigin, logId, logs, hasLeader, isStandby } = this.#options;
    const knownLog = peer === undefined ? undefined : logs?.logId(peer);
    const bootstrapLog = peer === undefined ? undefined : logs?.bootstrapLogId(peer);
    return {
      ...(bootstrapLog !== undefined && { [BOOTSTRAP_LOG_HEADER]: bootstrapLog }),
      ...(dataOrigin !== undefined && { [ORIGIN_HEADER]: dataOrigin }),
      ...(logId !== undefined && {
        [LOG_ID_HEADER]: formatLogHeader(selfId, logId),
        ...this.processes.headersFor(peer),
      }),
      ...(peer !== undefined &&
        knownLog !== undefined && {
          [KNOWN_LOG_HEADER]: formatLogHeader(peer, knownLog),
          [KNOWN_APPLIED_HEADER]: String(logs?.appliedIndex(peer)),
        }),
      ...(hasLeader() && { [HAS_LEADER_HEADER]: "true" }),
      ...(isStandby() && { [IS_STANDBY_HEADER]: "true" }),
    };
  }

  /**
   * Returns the mismatch that keeps this member from exchanging messages with the sender of these headers, or undefined
   * if there is none. A member that joins a running cluster sends no data origin. Such a member has already checked
   * that the cluster does not need the data on its earlier disk (see `data-dir/bootstrap`).
   */
  findMismatch(headers: IncomingHttpHeaders): DataMismatch | undefined {
    const { selfId, dataOrigin, logId, logs } = this.#options;
    const peerOrigin = getHeader(headers, ORIGIN_HEADER);
    if (peerOrigin !== undefined && dataOrigin !== undefined && peerOrigin !== dataOrigin) return "origin";
    // An initial member may start once without its original disk, and later start with that disk again. That case
    // counts as an older copy of the data, not as a lost disk.
    const recordedLog = parseLogHeader(headers, KNOWN_LOG_HEADER);
    const isLogUnrecorded = logId !== undefined && recordedLog?.member === selfId && recordedLog.log !== logId;
    if (isLogUnrecorded && dataOrigin !== undefined && (getHeader(headers, BOOTSTRAP_LOG_HEADER) ?? logId) !== logId)
      return getHeader(headers, HAS_LEADER_HEADER) === undefined ? "self-lost-disk" : "superseded";
    const peerLog = parseLogHeader(headers, LOG_ID_HEADER);
    const bootstrapLog = peerLog && logs?.bootstrapLogId(peerLog.member);
    if (peerOrigin !== undefined && bootstrapLog !== undefined && peerLog?.log !== bootstrapLog)
      return "peer-lost-disk";
    return isLogUnrecorded ? "rejoin-pending" : undefined;
  }

  /** Runs `findMismatch` for a peer of this cluster, and then compares that peer's log with this member's. */
  checkPeer(peer: NodeId, headers: IncomingHttpHeaders): DataMismatch | undefined {
    const { selfId, comparison, isKnown } = this.#options;
    this.processes.observe(peer, headers);
    const mismatch = this.findMismatch(headers);
    if (mismatch || parseLogHeader(headers, LOG_ID_HEADER)?.member !== peer) return mismatch;
    const applied = Number(getHeader(headers, KNOWN_APPLIED_HEADER));
    if (parseLogHeader(headers, KNOWN_LOG_HEADER)?.member === selfId && Number.isSafeInteger(applied))
      comparison.onRecordedIndex(peer, applied, getHeader(headers, IS_STANDBY_HEADER) !== undefined);
    return !isKnown(peer) || this.processes.compareLogs(peer, headers) ? undefined : "diverged";
  }

  recordAppliedIndex(member: NodeId, applied: Index): void {
    this.#options.logs?.recordAppliedIndex(member, applied);
  }

  /** Checks whether a member is an etcd server, according to its latest headers. */
  isEtcd(member: NodeId): boolean {
    return this.#membersWithoutLogId.has(member);
  }

  /** Records the log ID of an accepted peer, or that it has none. */
  recordPeer(member: NodeId, headers: IncomingHttpHeaders): void {
    const { logs, onRejoined, onEntriesLost } = this.#options;
    const peerLog = parseLogHeader(headers, LOG_ID_HEADER);
    if (peerLog) this.#membersWithoutLogId.delete(member);
    else this.#membersWithoutLogId.add(member);
    if (!logs || peerLog?.member !== member) return;
    const knownLog = logs.logId(member);
    if (knownLog === peerLog.log) return;
    logs.recordLogId(member, peerLog.log, getHeader(headers, ORIGIN_HEADER) !== undefined);
    if (knownLog === undefined) return;
    onEntriesLost(member);
    onRejoined(member);
  }
}

/** Checks whether the headers of a peer's request come from an etcd server. */
export function isSentByEtcd(headers: IncomingHttpHeaders): boolean {
  return parseLogHeader(headers, LOG_ID_HEADER) === undefined;
}

function formatLogHeader(member: NodeId, log: string): string {
  return `${hexId(member)} ${log}`;
}

function parseLogHeader(headers: IncomingHttpHeaders, name: string) {
  const [, id = "", log = ""] = /^([0-9a-f]{1,16}) ([0-9a-f]{1,16})$/.exec(getHeader(headers, name) ?? "") ?? [];
  const member = parseHexId(id);
  return member === undefined ? undefined : { member, log };
}
