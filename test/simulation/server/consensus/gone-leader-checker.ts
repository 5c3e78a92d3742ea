import { assert } from "#/server/lib/base/assert.ts";
import { NO_NODE } from "#/server/lib/base/ids.ts";
import type { NodeId, Term } from "#/server/lib/base/ids.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import type { Message } from "#/server/lib/proto/raft-message.ts";

const LEADER_MESSAGES: ReadonlySet<MessageType> = new Set([MessageType.App, MessageType.Heartbeat, MessageType.Snap]);
const ALLOWED_CONTEXTS = new Set(["CampaignLeaderGone", "CampaignTransfer"]);

/**
 * Checks the votes of one process that has forgotten a leader which seemed to be gone. That leader may still renew
 * leases. Until an election timeout after their last contact, the process must ignore ordinary vote requests.
 */
export class GoneLeaderChecker {
  readonly #electionTicks: number;
  #leader: NodeId = NO_NODE;
  #leaderTerm: Term = 0;
  #silentTicks = Infinity;
  #isForgotten = false;

  constructor(electionTicks: number) {
    this.#electionTicks = electionTicks;
  }

  onTick(): void {
    this.#silentTicks++;
  }

  onForgotten(): void {
    this.#isForgotten = true;
  }

  /** Takes a message from a peer, with this member's term before and after it handled the message. */
  onMessage({ type, from, term, context }: Message, termBefore: Term, termAfter: Term): void {
    if (LEADER_MESSAGES.has(type) && term >= termBefore) {
      [this.#leader, this.#leaderTerm, this.#silentTicks, this.#isForgotten] = [from, term, 0, false];
      return;
    }
    if ((type !== MessageType.Vote && type !== MessageType.PreVote) || term <= termBefore) return;
    // A leader that requests votes has stepped down.
    if (from === this.#leader) this.#silentTicks = Infinity;
    const isWaiting = this.#isForgotten && termBefore === this.#leaderTerm && this.#silentTicks < this.#electionTicks;
    if (!isWaiting || ALLOWED_CONTEXTS.has(new TextDecoder().decode(context))) return;
    assert(termAfter === termBefore, `gone leaders: a vote for ${from} while ${this.#leader} may renew leases`);
  }
}
