import type { IncomingHttpHeaders } from "node:http";
import { hexId, type Index, type NodeId } from "../base/ids.ts";
import type { DataDifference } from "../ports/peer-handlers.ts";
import { headerOf, parseHexId } from "./network-identity.ts";

/** Which logs the other members have; a founder that comes with another one has lost its disk. */
export interface PeerLogs {
  of(member: NodeId): string | undefined;
  learn(member: NodeId, log: string): void;
  appliedBy(member: NodeId): Index;
  learnApplied(member: NodeId, applied: Index): void;
}

export interface PeerDataOptions {
  readonly selfId: NodeId;
  /** What this member's log began after; undefined if it joined a running cluster, or if that is not known. */
  readonly dataOrigin?: string | undefined;
  /** Tells this member's log from that which it may have had on another disk: 64 bits, hexadecimal. */
  readonly log?: string | undefined;
  /** Random: tells this process from one that runs on a copy of its data dir. */
  readonly incarnation?: string | undefined;
  readonly logs?: PeerLogs | undefined;
  /** Whether this member knows a leader, so that its cluster works. */
  readonly isLed: () => boolean;
  readonly onJoinedAgain: (member: NodeId) => void;
  readonly onRemembered: (by: NodeId, applied: Index) => void;
}

/** Ours alone: in requests to raft endpoints and in the answers. A log is named with its member: another one may answer at a URL. */
const ORIGIN = "X-Kvorum-Data-Origin";
const LOG = "X-Kvorum-Log";
/** Which log the sender knows of whom it talks to. */
const KNOWN_LOG = "X-Kvorum-Known-Log";
/** How far that log was applied. */
const KNOWN_APPLIED = "X-Kvorum-Known-Applied";
const IS_LED = "X-Kvorum-Is-Led";
const INCARNATION = "X-Kvorum-Incarnation";

/** The HTTP status for a twin. */
export const TWIN_STATUS = 409;

/**
 * Members compare their data before raft hears of each other. A founder begins with the same entries each time, so raft cannot tell
 * one that began after another snapshot, or that has forgotten on a new disk what it promised.
 */
export class PeerData {
  readonly #options: PeerDataOptions;
  readonly #etcdMembers = new Set<NodeId>();
  /** The processes that are being heard at the members' own URLs. */
  readonly #incarnations = new Map<NodeId, string | undefined>();

  constructor(options: PeerDataOptions) {
    this.#options = options;
  }

  /** What this member says of its data to a peer. */
  headersFor(peer: NodeId | undefined): Readonly<Record<string, string>> {
    const { selfId, dataOrigin, log, logs, incarnation, isLed } = this.#options;
    const known = peer === undefined ? undefined : logs?.of(peer);
    return {
      ...(dataOrigin !== undefined && { [ORIGIN]: dataOrigin }),
      ...(log !== undefined && { [LOG]: named(selfId, log) }),
      ...(peer !== undefined &&
        known !== undefined && { [KNOWN_LOG]: named(peer, known), [KNOWN_APPLIED]: String(logs?.appliedBy(peer)) }),
      ...(incarnation !== undefined && { [INCARNATION]: incarnation }),
      ...(isLed() && { [IS_LED]: "true" }),
    };
  }

  /**
   * Why the sender of these headers and this member must not hear each other; undefined: they may. Whoever joins a running cluster
   * names no origin: it has seen to it that nobody needs what an earlier disk held (`volume/bootstrap`).
   */
  differenceIn(headers: IncomingHttpHeaders): DataDifference | undefined {
    const { selfId, dataOrigin, log, logs } = this.#options;
    const theirOrigin = valueOf(headers, ORIGIN);
    if (theirOrigin !== undefined && dataOrigin !== undefined && theirOrigin !== dataOrigin) return "beginning";
    const ours = logIn(headers, KNOWN_LOG);
    if (log !== undefined && ours?.member === selfId && ours.log !== log) {
      if (dataOrigin === undefined) return "unlearned";
      return valueOf(headers, IS_LED) === undefined ? "our-disk" : "outlived";
    }
    const theirs = logIn(headers, LOG);
    const known = theirs && logs?.of(theirs.member);
    return theirOrigin !== undefined && known !== undefined && theirs?.log !== known ? "their-disk" : undefined;
  }

  /** The sender of these headers answers at a member's URLs, until the returned function is called. */
  hear(member: NodeId, headers: IncomingHttpHeaders): () => void {
    this.#incarnations.set(member, valueOf(headers, INCARNATION));
    return () => {
      this.#incarnations.delete(member);
    };
  }

  /** Whether a caller is another process than the one that answers at its member's URLs: both would acknowledge and vote as one. */
  isTwin(member: NodeId, headers: IncomingHttpHeaders): boolean {
    const heard = this.#incarnations.get(member);
    return heard !== undefined && heard !== valueOf(headers, INCARNATION);
  }

  /** Passes on how far the sender of these headers, who may be a stranger, remembers this member to have applied its log. */
  recall(sender: NodeId, headers: IncomingHttpHeaders): void {
    const { selfId, log, onRemembered } = this.#options;
    const known = logIn(headers, KNOWN_LOG);
    const applied = Number(valueOf(headers, KNOWN_APPLIED));
    if (known?.member === selfId && known.log === log && Number.isSafeInteger(applied)) onRemembered(sender, applied);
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
    const { logs, onJoinedAgain } = this.#options;
    const theirs = logIn(headers, LOG);
    if (theirs) this.#etcdMembers.delete(member);
    else this.#etcdMembers.add(member);
    if (!logs || theirs?.member !== member) return;
    const known = logs.of(member);
    if (known === theirs.log) return;
    logs.learn(member, theirs.log);
    if (known !== undefined) onJoinedAgain(member);
  }
}

function valueOf(headers: IncomingHttpHeaders, name: string): string | undefined {
  return headerOf(headers, name.toLowerCase());
}

function named(member: NodeId, log: string): string {
  return `${hexId(member)} ${log}`;
}

function logIn(headers: IncomingHttpHeaders, name: string) {
  const [, id = "", log = ""] = /^([0-9a-f]{1,16}) ([0-9a-f]{1,16})$/.exec(valueOf(headers, name) ?? "") ?? [];
  const member = parseHexId(id);
  return member === undefined ? undefined : { member, log };
}
