import type { NodeId } from "../../lib/base/ids.ts";
import type { Clock, Timer } from "../../lib/ports/clock.ts";
import { jointVoters } from "../raft/quorum-joint.ts";
import type { RawNode } from "../raft/raw-node.ts";

/** The fraction of a tick that the first member waits, so that the others have noticed the loss too. */
const FIRST_DELAY_TICKS = 0.1;
/** After this many early campaigns, only the election timeout starts another. */
const MAX_CAMPAIGNS = 3;

export interface FastElectionOptions {
  readonly raft: Pick<RawNode, "status" | "forgetGoneLeader" | "isLeaderGone" | "campaign">;
  readonly clock: Clock;
  readonly tickMs: number;
  /** Checks that pre-vote is on, and that no safeguard forbids a campaign. */
  readonly mayCampaign: () => boolean;
  /** Called after Raft has received input. */
  readonly onStepped: () => void;
}

/**
 * Starts an election without waiting for the election timeout, when the leader's process is gone.
 *
 * A voter that still has its leader ignores the pre-vote, so one follower cannot depose a healthy leader. The voters
 * campaign one tick apart, in the order of their IDs, so that they do not split the vote.
 */
export class FastElection {
  readonly #options: FastElectionOptions;
  #timer: Timer | undefined;

  constructor(options: FastElectionOptions) {
    this.#options = options;
  }

  /** Handles a peer whose streams have closed, and whose port has then refused a connection. */
  onPeerGone(peer: NodeId): void {
    const { raft, mayCampaign, onStepped } = this.#options;
    const { id, leader, configuration } = raft.status();
    if (peer !== leader || !mayCampaign()) return;
    raft.forgetGoneLeader();
    onStepped();
    const voters = [...jointVoters(configuration)].filter((voter) => voter !== leader);
    const rank = voters.filter((voter) => voter < id).length;
    this.#campaignAfter(FIRST_DELAY_TICKS + rank, voters.length, MAX_CAMPAIGNS);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #campaignAfter(delayTicks: number, periodTicks: number, campaignsLeft: number): void {
    const { raft, clock, tickMs, mayCampaign, onStepped } = this.#options;
    this.#timer?.cancel();
    this.#timer = clock.after(delayTicks * tickMs, () => {
      if (!raft.isLeaderGone || !mayCampaign()) return;
      raft.campaign();
      onStepped();
      if (campaignsLeft > 1) this.#campaignAfter(periodTicks, periodTicks, campaignsLeft - 1);
    });
  }
}
