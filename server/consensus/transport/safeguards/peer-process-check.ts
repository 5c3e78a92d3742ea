import type { IncomingHttpHeaders } from "node:http";
import { hexId, type NodeId, parseHexId } from "../../../lib/base/ids.ts";
import type { TermStart } from "../../../lib/base/term-history.ts";
import type { LogComparison, LogEnd } from "../../../lib/ports/log-comparison.ts";
import type { PeerHandlers } from "../../../lib/ports/peer-handlers.ts";
import { getHeader, senderUrls } from "../network-identity.ts";

/** The header with the sender's incarnation, a random ID that identifies one process of a member. */
const INCARNATION_HEADER = "X-Kvorum-Incarnation";
/** The numeric fields of a `LogEnd`, separated by spaces. */
const LOG_END_HEADER = "X-Kvorum-Log-End";
const VOTERS_HEADER = "X-Kvorum-Voters";
/** The index, term and fingerprint of each term's start, joined by colons. Spaces separate the terms. */
const TERM_STARTS_HEADER = "X-Kvorum-Term-Starts";
/**
 * The header with the recipient's incarnation, if the recipient's log has diverged from the sender's. The sender must
 * report this, because only the member with the longer log can detect the divergence.
 */
const CONTRADICTED_HEADER = "X-Kvorum-Contradicted";

/** An unknown peer can use any ID, so the map of processes needs a limit. */
const MAX_PROCESSES = 256;

/** The HTTP status with which a duplicate process is rejected. */
export const DUPLICATE_PROCESS_STATUS = 409;

export interface PeerProcessCheckOptions {
  /**
   * A random ID that distinguishes this process from all others, including one that runs on a copy of its data
   * directory.
   */
  readonly incarnation: string;
  readonly comparison: LogComparison;
  /**
   * Called when a member has lost entries. The messages that are queued for that member assume that it still has them.
   */
  readonly onEntriesLost: (member: NodeId) => void;
  readonly onPeerProcess: PeerHandlers["onPeerProcess"];
}

/**
 * Tracks which process is running under the ID of each other member. A new process may run on a copy of the member's
 * data directory, so its log is compared with this member's.
 */
export class PeerProcessCheck {
  readonly #options: PeerProcessCheckOptions;
  /** The incarnations that currently respond at the members' own peer URLs. */
  readonly #responders = new Map<NodeId, string | undefined>();
  /** The process that each peer, known or not, has last sent headers from. */
  readonly #processes = new Map<NodeId, { readonly incarnation: string | undefined; urls: readonly string[] }>();
  readonly #comparedIncarnations = new Map<NodeId, string>();
  readonly #divergedIncarnations = new Map<NodeId, string>();

  constructor(options: PeerProcessCheckOptions) {
    this.#options = options;
  }

  headersFor(peer: NodeId | undefined): Readonly<Record<string, string>> {
    const { incarnation, comparison } = this.#options;
    const { index, term, fingerprint, appliedIndex, appliedTerm, voters, termStarts } = comparison.end();
    const divergedIncarnation = peer === undefined ? undefined : this.#divergedIncarnations.get(peer);
    return {
      [INCARNATION_HEADER]: incarnation,
      [LOG_END_HEADER]: [index, term, fingerprint, appliedIndex, appliedTerm].join(" "),
      [VOTERS_HEADER]: voters.map(hexId).join(" "),
      [TERM_STARTS_HEADER]: termStarts.map((start) => [start.index, start.term, start.fingerprint].join(":")).join(" "),
      ...(divergedIncarnation !== undefined && { [CONTRADICTED_HEADER]: divergedIncarnation }),
    };
  }

  /** Reports the sender of these headers if it is a new process. */
  observe(member: NodeId, headers: IncomingHttpHeaders): void {
    const [incarnation, urls] = [getHeader(headers, INCARNATION_HEADER), senderUrls(headers)];
    const known = this.#processes.get(member);
    if (known && known.incarnation === incarnation) {
      if (urls.length > 0) known.urls = urls;
      return;
    }
    if (this.#processes.size >= MAX_PROCESSES) this.#processes.clear();
    this.#processes.set(member, { incarnation, urls });
    this.#options.onPeerProcess(member);
  }

  /** Returns the peer URLs that a member's current process has named in its requests. */
  advertisedUrls(member: NodeId): readonly string[] {
    return this.#processes.get(member)?.urls ?? [];
  }

  /**
   * Records the sender of these headers as the process that responds at a member's peer URLs, until the returned
   * function is called.
   */
  trackResponder(member: NodeId, headers: IncomingHttpHeaders): () => void {
    this.#responders.set(member, getHeader(headers, INCARNATION_HEADER));
    return () => {
      this.#responders.delete(member);
    };
  }

  /**
   * Checks whether a request comes from a process other than the one that responds at the member's peer URLs. Both
   * processes would acknowledge entries and vote under one member ID.
   */
  isDuplicate(member: NodeId, headers: IncomingHttpHeaders): boolean {
    const responder = this.#responders.get(member);
    return responder !== undefined && responder !== getHeader(headers, INCARNATION_HEADER);
  }

  /**
   * Compares this member's log with the one that the headers describe. Returns false if their histories have diverged.
   */
  compareLogs(member: NodeId, headers: IncomingHttpHeaders): boolean {
    const { incarnation, comparison, onEntriesLost } = this.#options;
    const peerIncarnation = getHeader(headers, INCARNATION_HEADER);
    const end = parseLogEnd(headers);
    if (peerIncarnation === undefined || !end) return true;
    if (comparison.contradicts(end)) this.#divergedIncarnations.set(member, peerIncarnation);
    if (
      this.#divergedIncarnations.get(member) === peerIncarnation ||
      getHeader(headers, CONTRADICTED_HEADER) === incarnation
    )
      return false;
    // Check for lost entries only at first contact. Later headers may describe an outdated log, because newer
    // acknowledgements can overtake them.
    if (this.#comparedIncarnations.get(member) === peerIncarnation) comparison.onLaterContact(end);
    else if (comparison.onFirstContact(member, end)) onEntriesLost(member);
    this.#comparedIncarnations.set(member, peerIncarnation);
    return true;
  }
}

function parseLogEnd(headers: IncomingHttpHeaders): LogEnd | undefined {
  const text = getHeader(headers, LOG_END_HEADER) ?? "";
  if (!/^\d{1,15}(?: \d{1,15}){4}$/.test(text)) return undefined;
  const [index = 0, term = 0, fingerprint = 0, appliedIndex = 0, appliedTerm = 0] = text.split(" ").map(Number);
  const voters = (getHeader(headers, VOTERS_HEADER) ?? "").split(" ").flatMap((id) => parseHexId(id) ?? []);
  const termStarts = (getHeader(headers, TERM_STARTS_HEADER) ?? "").split(" ").flatMap(parseTermStart);
  return { index, term, fingerprint, appliedIndex, appliedTerm, voters, termStarts };
}

function parseTermStart(text: string): readonly TermStart[] {
  if (!/^\d{1,15}:\d{1,15}:\d{1,15}$/.test(text)) return [];
  const [index = 0, term = 0, fingerprint = 0] = text.split(":").map(Number);
  return [{ index, term, fingerprint }];
}
