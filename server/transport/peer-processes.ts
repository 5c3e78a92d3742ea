import type { IncomingHttpHeaders } from "node:http";
import { hexId, type NodeId } from "../base/ids.ts";
import type { LogComparison, LogEnd } from "../ports/log-comparison.ts";
import { headerOf, parseHexId } from "./network-identity.ts";

const INCARNATION = "X-Kvorum-Incarnation";
/** The numbers of a `LogEnd`. */
const LOG_END = "X-Kvorum-Log-End";
const VOTERS = "X-Kvorum-Voters";
/** The incarnation whose log the sender's contradicts: only the longer of two logs can show that. */
const CONTRADICTED = "X-Kvorum-Contradicted";

/** The HTTP status for a twin. */
export const TWIN_STATUS = 409;

export interface PeerProcessesOptions {
  /** Random: tells this process from every other one, also one that runs on a copy of its data dir. */
  readonly incarnation: string;
  readonly comparison: LogComparison;
  /** What waits for a member was written for a log that it has no more. */
  readonly onSetBack: (member: NodeId) => void;
}

/** Which process stands for each of the other members. A new one may run on a copy of the data dir, so its log is looked at. */
export class PeerProcesses {
  readonly #options: PeerProcessesOptions;
  /** Those that are being heard at the members' own URLs. */
  readonly #heard = new Map<NodeId, string | undefined>();
  readonly #met = new Map<NodeId, string>();
  readonly #contradicted = new Map<NodeId, string>();

  constructor(options: PeerProcessesOptions) {
    this.#options = options;
  }

  headersFor(peer: NodeId | undefined): Readonly<Record<string, string>> {
    const { incarnation, comparison } = this.#options;
    const { index, term, print, appliedIndex, appliedTerm, voters } = comparison.end();
    const contradicted = peer === undefined ? undefined : this.#contradicted.get(peer);
    return {
      [INCARNATION]: incarnation,
      [LOG_END]: [index, term, print, appliedIndex, appliedTerm].join(" "),
      [VOTERS]: voters.map(hexId).join(" "),
      ...(contradicted !== undefined && { [CONTRADICTED]: contradicted }),
    };
  }

  /** The sender of these headers answers at a member's URLs, until the returned function is called. */
  hear(member: NodeId, headers: IncomingHttpHeaders): () => void {
    this.#heard.set(member, headerOf(headers, INCARNATION));
    return () => {
      this.#heard.delete(member);
    };
  }

  /** Whether a caller is another process than the one that answers at its member's URLs: both would acknowledge and vote as one. */
  isTwin(member: NodeId, headers: IncomingHttpHeaders): boolean {
    const heard = this.#heard.get(member);
    return heard !== undefined && heard !== headerOf(headers, INCARNATION);
  }

  /** Compares logs with a member that has sent these headers; false if the two are of different histories. */
  meet(member: NodeId, headers: IncomingHttpHeaders): boolean {
    const { incarnation, comparison, onSetBack } = this.#options;
    const theirs = headerOf(headers, INCARNATION);
    const end = logEndIn(headers);
    if (theirs === undefined || !end) return true;
    if (comparison.contradicts(end)) this.#contradicted.set(member, theirs);
    if (this.#contradicted.get(member) === theirs || headerOf(headers, CONTRADICTED) === incarnation) return false;
    // Later headers may be older than acknowledgements that have overtaken them.
    if (this.#met.get(member) !== theirs && comparison.onMet(member, end)) onSetBack(member);
    this.#met.set(member, theirs);
    return true;
  }
}

function logEndIn(headers: IncomingHttpHeaders): LogEnd | undefined {
  const text = headerOf(headers, LOG_END) ?? "";
  if (!/^\d{1,15}(?: \d{1,15}){4}$/.test(text)) return undefined;
  const [index = 0, term = 0, print = 0, appliedIndex = 0, appliedTerm = 0] = text.split(" ").map(Number);
  const voters = (headerOf(headers, VOTERS) ?? "").split(" ").flatMap((id) => parseHexId(id) ?? []);
  return { index, term, print, appliedIndex, appliedTerm, voters };
}
