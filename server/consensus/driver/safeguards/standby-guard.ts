import { hexId, NO_NODE, type NodeId, type Term } from "../../../lib/base/ids.ts";
import { conflicts, termAt, type TermHistory } from "../../../lib/base/term-history.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { LogHistory } from "../../../lib/ports/log-comparison.ts";
import type { LogClient } from "../../../lib/ports/log.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { MessageType, type Message } from "../../../lib/proto/raft-message.ts";
import { jointVoters } from "../../raft/quorum-joint.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import { continuesLog, hasPrimaryLostEntries, provesCommitted, type VoterResponse } from "./history-verdict.ts";
import { lacksQuorum } from "./lacks-quorum.ts";
import { logHistory } from "./log-history.ts";

/** The messages with which a leader changes a follower's log, or confirms its reads. */
const LEADER_MESSAGES: ReadonlySet<MessageType> = new Set([
  MessageType.App,
  MessageType.Heartbeat,
  MessageType.Announce,
  MessageType.ReadIndexResp,
  MessageType.TimeoutNow,
]);
/** The limits on the peers that are compared at a time, and on the messages that wait for each comparison. */
const MAX_COMPARISONS = 32;
const MAX_WAITING_MESSAGES = 256;
/** The pause after a comparison has failed. */
const RETRY_TICKS = 3;

const DIVERGED_MESSAGE =
  "this member of the standby holds entries that the primary has lost, probably because the primary was started from " +
  "older copies of its data. It accepts nothing from that primary. To keep the entries, fail over to the standby. " +
  "To discard them, remove this member's data directory and add it again";

export interface StandbyGuardOptions {
  readonly selfId: NodeId;
  readonly raft: RawNode;
  readonly client: Pick<LogClient, "isStandby" | "appliedTerms" | "divergence">;
  readonly fetchHistory: (peer: NodeId) => Promise<LogHistory>;
  readonly clock: Clock;
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly logger: Logger;
  readonly onFailure: (error: unknown) => void;
}

/** A request for a peer's history, and what is to happen if that history is accepted. */
interface Comparison {
  /** The term in which the peer claims to lead. Undefined if the peer reports this member's removal. */
  readonly term: Term | undefined;
  readonly waiting: (() => void)[];
}

/**
 * Keeps a standby's data from a primary that has returned from older copies. Such a primary has the same IDs, and may
 * reuse terms and indexes, so Raft would mix the two histories or overwrite the only copy of acknowledged writes.
 *
 * A member of the standby therefore compares term histories before it accepts a leader, a snapshot or its removal. It
 * does not respond to a leader that it refuses, and so cannot depose it. Without a leader, it asks the voters whether
 * they have lost its entries, and records that as a divergence.
 */
export class StandbyGuard {
  readonly #options: StandbyGuardOptions;
  readonly #comparisons = new Map<NodeId, Comparison>();
  #acceptedLeader: { readonly id: NodeId; readonly term: Term } | undefined;
  #ticksUntilPoll = 0;
  #isPolling = false;
  #isStopped = false;

  constructor(options: StandbyGuardOptions) {
    this.#options = options;
  }

  /** Describes this member's log. */
  history(): LogHistory {
    const { selfId, raft, client } = this.#options;
    return logHistory(selfId, raft, client.appliedTerms());
  }

  /** Passes a message on, at once or after a comparison, or drops it. */
  offer(message: Message, deliver: (message: Message) => void): void {
    if (!this.#isActive) return deliver(message);
    const { raft, client } = this.#options;
    const { type, from, term } = message;
    if (!LEADER_MESSAGES.has(type)) return client.divergence.isFound ? undefined : deliver(message);
    const accepted = this.#acceptedLeader;
    if (accepted?.id === from && accepted.term === term) return deliver(message);
    const isDeposed = accepted !== undefined && term < accepted.term && raft.basicStatus().leader === accepted.id;
    if (!isDeposed) this.#afterComparison(from, term, () => deliver(message));
  }

  /** Calls `accept` unless the peer that reports this member's removal lacks this member's entries. */
  offerRemoval(reporter: NodeId, accept: () => void): void {
    if (this.#isActive) this.#afterComparison(reporter, undefined, accept);
    else accept();
  }

  /** Checks whether a snapshot with this history must not replace the data. One without a history proves nothing. */
  refusesSnapshot(terms: TermHistory | undefined): boolean {
    if (!this.#isActive) return false;
    const own = this.history();
    // A divergence ends with the true leader's first heartbeat, which precedes its snapshot.
    return this.#options.client.divergence.isFound || !terms || conflicts(own.terms, own.commit, terms);
  }

  /** A new process may run on an older copy, and may lead in the same term again. */
  onPeerProcess(peer: NodeId): void {
    this.#comparisons.delete(peer);
    if (this.#acceptedLeader?.id === peer) this.#acceptedLeader = undefined;
  }

  tick(): void {
    if (!this.#isActive) this.#acceptedLeader = undefined;
    if (--this.#ticksUntilPoll > 0 || this.#isPolling || !this.#needsPoll) return;
    this.#ticksUntilPoll = this.#options.electionTicks;
    this.#pollVoters().catch(this.#options.onFailure);
  }

  stop(): void {
    this.#isStopped = true;
    this.#comparisons.clear();
  }

  get #isActive(): boolean {
    const { client } = this.#options;
    return client.isStandby() || client.divergence.isFound;
  }

  get #needsPoll(): boolean {
    return this.#isActive && !this.#isStopped && this.#options.raft.basicStatus().leader === NO_NODE;
  }

  #afterComparison(peer: NodeId, term: Term | undefined, action: () => void): void {
    const running = this.#comparisons.get(peer);
    if (running) {
      if (running.term === term && running.waiting.length < MAX_WAITING_MESSAGES) running.waiting.push(action);
    } else if (this.#comparisons.size < MAX_COMPARISONS) {
      const comparison = { term, waiting: [action] };
      this.#comparisons.set(peer, comparison);
      this.#compare(peer, comparison).catch(this.#options.onFailure);
    }
  }

  async #compare(peer: NodeId, comparison: Comparison): Promise<void> {
    const { clock, tickMs, client } = this.#options;
    const { term, waiting } = comparison;
    const isCurrent = (): boolean => this.#comparisons.get(peer) === comparison;
    const response = await this.#fetch(peer);
    if (!isCurrent()) return;
    if (!this.#accepts(peer, response, term)) {
      clock.after(RETRY_TICKS * tickMs, () => isCurrent() && this.#comparisons.delete(peer));
      return;
    }
    this.#comparisons.delete(peer);
    if (client.divergence.isFound) this.#endDivergence(peer);
    if (term !== undefined) this.#acceptedLeader = { id: peer, term };
    for (const action of waiting) action();
  }

  #accepts(peer: NodeId, response: VoterResponse, term: Term | undefined): boolean {
    const { isFound } = this.#options.client.divergence;
    if (!response) return false;
    const own = this.history();
    if (response.memberId !== peer || own.terms.lastIndex < own.lastIndex) return false;
    // A leader has every entry of its own term. One that lacks some would write others at the same index and term.
    const required = termAt(own.terms, own.lastIndex) === term ? own.lastIndex : own.commit;
    return continuesLog(own, response, required) && (!isFound || provesCommitted(own, response));
  }

  async #pollVoters(): Promise<void> {
    const { raft, client, logger } = this.#options;
    const { commit } = raft;
    const voters = [...jointVoters(raft.status().configuration)];
    this.#isPolling = true;
    const responses = new Map(await Promise.all(voters.map(async (id) => [id, await this.#fetch(id)] as const)));
    this.#isPolling = false;
    // The responses may be older than entries that have arrived since the request.
    if (!this.#needsPoll || raft.commit !== commit || voters.length === 0) return;
    const own = this.history();
    if (hasPrimaryLostEntries(own, responses, (isSupporter) => lacksQuorum(raft, isSupporter))) {
      if (!client.divergence.isFound) logger.error(DIVERGED_MESSAGE, { "commit-index": commit });
      client.divergence.record(commit);
    } else if (client.divergence.isFound) {
      const witness = [...responses.values()].find((peer) => peer && provesCommitted(own, peer));
      if (witness) this.#endDivergence(witness.memberId);
    }
  }

  #endDivergence(peer: NodeId): void {
    const { client, logger } = this.#options;
    logger.info("the primary has this member's entries again", { "remote-peer-id": hexId(peer) });
    client.divergence.clear();
  }

  #fetch(peer: NodeId): Promise<VoterResponse> {
    return this.#options.fetchHistory(peer).catch(() => undefined);
  }
}
