import { hexId, NO_NODE, type ClusterId, type NodeId } from "../../../lib/base/ids.ts";
import type { Member } from "../../../state/cluster/member.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { Command } from "../command.ts";
import type { Leadership } from "../../../consensus/driver/leadership.ts";

const POLL_MS = 100;
/**
 * The number of polls to wait for a proposal before sending another one. Only polls during which a leader is known
 * count. The number doubles with each retry.
 */
const INITIAL_RETRY_POLLS = 5;

export interface MemberPublisherOptions {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly clock: Clock;
  readonly logger: Logger;
  readonly leadership: Pick<Leadership, "leader">;
  readonly propose: (command: Command) => Promise<unknown>;
  /**
   * Returns this member's attributes in the replicated state, or undefined if there are none yet. The stored name may
   * differ from `name`, because the initial members may have assigned another name.
   */
  readonly attributes: () => Pick<Member, "name" | "clientUrls"> | undefined;
}

/** Publishes this member's name and client URLs to the cluster through Raft, and retries until they are applied. */
export class MemberPublisher {
  readonly #options: MemberPublisherOptions;
  readonly #published = Promise.withResolvers<undefined>();
  /**
   * Whether the stored attributes already matched at startup. A restarted member finds them in its own data, so in that
   * case a match does not prove that the member has reached the cluster.
   */
  readonly #matchedAtStart: boolean;
  #pendingProposals = 0;
  #pollsWithLeader = 0;
  #retryAfterPolls = INITIAL_RETRY_POLLS;
  #isApplied = false;
  #isStopped = false;

  constructor(options: MemberPublisherOptions) {
    this.#options = options;
    this.#matchedAtStart = this.#attributesMatch();
    this.#poll();
  }

  /** Resolves once the attributes have been published. */
  get published(): Promise<undefined> {
    return this.#published.promise;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Checks whether the attributes have been applied, and proposes them again if necessary. A proposal may be lost when
   * the leader changes, or its effect may arrive in a snapshot from the leader. In both cases the proposal gets no
   * response until it times out, and the member serves no clients in the meantime. Applying the proposal twice is
   * harmless.
   */
  #poll(): void {
    if (this.#isStopped || this.#isApplied) return;
    const { clock, leadership } = this.#options;
    const hasLeader = leadership.leader !== NO_NODE;
    // Without a leader, a match can only come from an earlier start's entry, which the member has replayed from its WAL.
    if (hasLeader && !this.#matchedAtStart && this.#attributesMatch()) return this.#onApplied();
    const isOverdue = hasLeader && ++this.#pollsWithLeader > this.#retryAfterPolls;
    if (isOverdue) this.#retryAfterPolls *= 2;
    if (isOverdue || this.#pendingProposals === 0) this.#publish();
    clock.after(POLL_MS, () => this.#poll());
  }

  #attributesMatch(): boolean {
    const { name, clientUrls, attributes } = this.#options;
    const stored = attributes();
    return stored?.name === name && stored.clientUrls.length > 0 && stored.clientUrls.join() === clientUrls.join();
  }

  #publish(): void {
    const { selfId, name, clientUrls, propose } = this.#options;
    const memberAttributes = { name, clientUrls: [...clientUrls] };
    this.#pendingProposals++;
    this.#pollsWithLeader = 0;
    propose({ clusterMemberAttrSet: { memberID: selfId, memberAttributes } }).then(
      () => this.#onApplied(),
      () => this.#pendingProposals--,
    );
  }

  #onApplied(): void {
    if (this.#isApplied) return;
    this.#isApplied = true;
    const { selfId, clusterId, logger } = this.#options;
    this.#published.resolve(undefined);
    logger.info("published local member to cluster through raft", {
      "local-member-id": hexId(selfId),
      "cluster-id": hexId(clusterId),
    });
  }
}
