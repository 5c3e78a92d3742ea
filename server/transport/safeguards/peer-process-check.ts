import type { IncomingHttpHeaders } from "node:http";
import { hexId, type NodeId } from "../../base/ids.ts";
import type { LogComparison, LogEnd } from "../../ports/log-comparison.ts";
import { getHeader, parseHexId } from "../network-identity.ts";

const INCARNATION = "X-Kvorum-Incarnation";
/** The numbers of a `LogEnd`. */
const LOG_END = "X-Kvorum-Log-End";
const VOTERS = "X-Kvorum-Voters";
/** The incarnation whose log the sender's contradicts: only the longer of two logs can show that. */
const CONTRADICTED = "X-Kvorum-Contradicted";

/** The HTTP status for a twin. */
export const DUPLICATE_PROCESS_STATUS = 409;

export interface PeerProcessCheckOptions {
  /** Random: tells this process from every other one, also one that runs on a copy of its data dir. */
  readonly incarnation: string;
  readonly comparison: LogComparison;
  /** What waits for a member was written for a log that it has no more. */
  readonly onEntriesLost: (member: NodeId) => void;
}

/** Which process stands for each of the other members. A new one may run on a copy of the data dir, so its log is looked at. */
export class PeerProcessCheck {
  readonly #options: PeerProcessCheckOptions;
  /** Those that are being heard at the members' own URLs. */
  readonly #responders = new Map<NodeId, string | undefined>();
  readonly #compared = new Map<NodeId, string>();
  readonly #contradicted = new Map<NodeId, string>();

  constructor(options: PeerProcessCheckOptions) {
    this.#options = options;
  }

  headersFor(peer: NodeId | undefined): Readonly<Record<string, string>> {
    const { incarnation, comparison } = this.#options;
    const { index, term, fingerprint, appliedIndex, appliedTerm, voters } = comparison.end();
    const contradicted = peer === undefined ? undefined : this.#contradicted.get(peer);
    return {
      [INCARNATION]: incarnation,
      [LOG_END]: [index, term, fingerprint, appliedIndex, appliedTerm].join(" "),
      [VOTERS]: voters.map(hexId).join(" "),
      ...(contradicted !== undefined && { [CONTRADICTED]: contradicted }),
    };
  }

  /** The sender of these headers answers at a member's URLs, until the returned function is called. */
  trackResponder(member: NodeId, headers: IncomingHttpHeaders): () => void {
    this.#responders.set(member, getHeader(headers, INCARNATION));
    return () => {
      this.#responders.delete(member);
    };
  }

  /** Whether a caller is another process than the one that answers at its member's URLs: both would acknowledge and vote as one. */
  isDuplicate(member: NodeId, headers: IncomingHttpHeaders): boolean {
    const responder = this.#responders.get(member);
    return responder !== undefined && responder !== getHeader(headers, INCARNATION);
  }

  /** Compares logs with a member that has sent these headers; false if the two are of different histories. */
  compareLogs(member: NodeId, headers: IncomingHttpHeaders): boolean {
    const { incarnation, comparison, onEntriesLost } = this.#options;
    const peerIncarnation = getHeader(headers, INCARNATION);
    const end = parseLogEnd(headers);
    if (peerIncarnation === undefined || !end) return true;
    if (comparison.contradicts(end)) this.#contradicted.set(member, peerIncarnation);
    if (this.#contradicted.get(member) === peerIncarnation || getHeader(headers, CONTRADICTED) === incarnation)
      return false;
    // Later headers may be older than acknowledgements that have overtaken them.
    if (this.#compared.get(member) !== peerIncarnation && comparison.onFirstContact(member, end)) onEntriesLost(member);
    this.#compared.set(member, peerIncarnation);
    return true;
  }
}

function parseLogEnd(headers: IncomingHttpHeaders): LogEnd | undefined {
  const text = getHeader(headers, LOG_END) ?? "";
  if (!/^\d{1,15}(?: \d{1,15}){4}$/.test(text)) return undefined;
  const [index = 0, term = 0, fingerprint = 0, appliedIndex = 0, appliedTerm = 0] = text.split(" ").map(Number);
  const voters = (getHeader(headers, VOTERS) ?? "").split(" ").flatMap((id) => parseHexId(id) ?? []);
  return { index, term, fingerprint, appliedIndex, appliedTerm, voters };
}
