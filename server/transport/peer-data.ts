import type { IncomingHttpHeaders } from "node:http";
import { hexId, type Index, type NodeId } from "../base/ids.ts";
import type { DataDifference } from "../ports/peer-handlers.ts";
import { headerOf, parseHexId } from "./network-identity.ts";
import { PeerProcesses, type PeerProcessesOptions } from "./peer-processes.ts";

/** Which logs the other members have; a founder that comes with another one has lost its disk. */
export interface PeerLogs {
  of(member: NodeId): string | undefined;
  /** The one that it founded the cluster with, if that is known. */
  firstOf(member: NodeId): string | undefined;
  learn(member: NodeId, log: string, isFounders: boolean): void;
  appliedBy(member: NodeId): Index;
  learnApplied(member: NodeId, applied: Index): void;
}

export interface PeerDataOptions extends PeerProcessesOptions {
  readonly selfId: NodeId;
  /** What this member's log began after; undefined if it joined a running cluster, or if that is not known. */
  readonly dataOrigin?: string | undefined;
  /** Tells this member's log from that which it may have had on another disk: 64 bits, hexadecimal. */
  readonly log?: string | undefined;
  readonly logs?: PeerLogs | undefined;
  /** Whether this member knows a leader, so that its cluster works. */
  readonly isLed: () => boolean;
  readonly onJoinedAgain: (member: NodeId) => void;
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
const IS_LED = "X-Kvorum-Is-Led";

/**
 * Members compare their data before raft hears of each other. A founder begins with the same entries each time, so raft cannot tell
 * one that began after another snapshot, or that has forgotten on a new disk what it promised.
 */
export class PeerData {
  readonly processes: PeerProcesses;
  readonly #options: PeerDataOptions;
  readonly #etcdMembers = new Set<NodeId>();

  constructor(options: PeerDataOptions) {
    this.#options = options;
    this.processes = new PeerProcesses(options);
  }

  /** What this member says of its data to a peer. */
  headersFor(peer: NodeId | undefined): Readonly<Record<string, string>> {
    const { selfId, dataOrigin, log, logs, isLed } = this.#options;
    const known = peer === undefined ? undefined : logs?.of(peer);
    const first = peer === undefined ? undefined : logs?.firstOf(peer);
    return {
      ...(first !== undefined && { [FIRST_LOG]: first }),
      ...(dataOrigin !== undefined && { [ORIGIN]: dataOrigin }),
      ...(log !== undefined && { [LOG]: named(selfId, log), ...this.processes.headersFor(peer) }),
      ...(peer !== undefined &&
        known !== undefined && {
          [KNOWN_LOG]: named(peer, known),
          [KNOWN_APPLIED]: String(logs?.appliedBy(peer)),
        }),
      ...(isLed() && { [IS_LED]: "true" }),
    };
  }

  /**
   * Why the sender of these headers and this member must not hear each other; undefined: they may. Whoever joins a running cluster
   * names no origin: it has seen to it that nobody needs what an earlier disk held (`volume/bootstrap`).
   */
  differenceIn(headers: IncomingHttpHeaders): DataDifference | undefined {
    const { selfId, dataOrigin, log, logs } = this.#options;
    const theirOrigin = headerOf(headers, ORIGIN);
    if (theirOrigin !== undefined && dataOrigin !== undefined && theirOrigin !== dataOrigin) return "beginning";
    // A founder's first disk may come back after a start without it: then it is an older copy.
    const ours = logIn(headers, KNOWN_LOG);
    const isUnknown = log !== undefined && ours?.member === selfId && ours.log !== log;
    if (isUnknown && dataOrigin !== undefined && (headerOf(headers, FIRST_LOG) ?? log) !== log)
      return headerOf(headers, IS_LED) === undefined ? "our-disk" : "outlived";
    const theirs = logIn(headers, LOG);
    const first = theirs && logs?.firstOf(theirs.member);
    if (theirOrigin !== undefined && first !== undefined && theirs?.log !== first) return "their-disk";
    return isUnknown ? "unlearned" : undefined;
  }

  /** The same for a peer of this cluster, whose log is then compared with this member's. */
  meet(peer: NodeId, headers: IncomingHttpHeaders): DataDifference | undefined {
    const { selfId, comparison, isKnown } = this.#options;
    const difference = this.differenceIn(headers);
    if (difference || logIn(headers, LOG)?.member !== peer) return difference;
    const applied = Number(headerOf(headers, KNOWN_APPLIED));
    if (logIn(headers, KNOWN_LOG)?.member === selfId && Number.isSafeInteger(applied))
      comparison.onRemembered(peer, applied);
    return !isKnown(peer) || this.processes.meet(peer, headers) ? undefined : "history";
  }

  learnApplied(member: NodeId, applied: Index): void {
    this.#options.logs?.learnApplied(member, applied);
  }

  /** Whether a member was last heard without these headers. */
  isEtcd(member: NodeId): boolean {
    return this.#etcdMembers.has(member);
  }

  /** Remembers the log of a member that may be heard. */
  learn(member: NodeId, headers: IncomingHttpHeaders): void {
    const { logs, onJoinedAgain, onSetBack } = this.#options;
    const theirs = logIn(headers, LOG);
    if (theirs) this.#etcdMembers.delete(member);
    else this.#etcdMembers.add(member);
    if (!logs || theirs?.member !== member) return;
    const known = logs.of(member);
    if (known === theirs.log) return;
    logs.learn(member, theirs.log, headerOf(headers, ORIGIN) !== undefined);
    if (known === undefined) return;
    onSetBack(member);
    onJoinedAgain(member);
  }
}

function named(member: NodeId, log: string): string {
  return `${hexId(member)} ${log}`;
}

function logIn(headers: IncomingHttpHeaders, name: string) {
  const [, id = "", log = ""] = /^([0-9a-f]{1,16}) ([0-9a-f]{1,16})$/.exec(headerOf(headers, name) ?? "") ?? [];
  const member = parseHexId(id);
  return member === undefined ? undefined : { member, log };
}
