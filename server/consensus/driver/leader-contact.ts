import { NO_NODE, type NodeId } from "../../lib/base/ids.ts";
import { MessageType, type Message } from "../../lib/proto/raft-message.ts";
import type { Configuration } from "../raft/configuration.ts";
import { makeMessage } from "../raft/make-message.ts";
import { jointCommittedIndex, jointVoters } from "../raft/quorum-joint.ts";
import type { Leadership } from "./leadership.ts";

/** A limit on the tracked peers, because a message can name any sender. */
const MAX_PEERS = 256;
/** The messages that only a leader sends. */
const LEADER_MESSAGES: ReadonlySet<MessageType> = new Set([
  MessageType.App,
  MessageType.Heartbeat,
  MessageType.ReadIndexResp,
]);
/** Unless they are rejections, these messages show a follower that their sender has no leader either. */
const LOSS_REPORTS: ReadonlySet<MessageType> = new Set([
  MessageType.HeartbeatResp,
  MessageType.PreVote,
  MessageType.PreVoteResp,
  MessageType.Vote,
  MessageType.VoteResp,
]);

/**
 * Measures how long a follower has not heard from its leader, or a leader from a quorum. It counts ticks, so that a
 * process pause does not count as silence.
 *
 * A follower cannot tell by itself whether the leader has failed or its own link has. Followers therefore report the
 * loss of their leader to each other.
 */
export class LeaderContact {
  readonly #selfId: NodeId;
  readonly #leadership: Leadership;
  #tick = 0;
  #contactTick = 0;
  /** Whether the last leader has reported a loss itself, which shows that it has stepped down. */
  #hasLeaderResigned = false;
  /** The tick of each peer's last response on a leader, and of its last report on a follower. */
  readonly #peerTicks = new Map<NodeId, number>();

  constructor(selfId: NodeId, leadership: Leadership) {
    this.#selfId = selfId;
    this.#leadership = leadership;
    leadership.onChange(() => {
      if (leadership.leader === NO_NODE) return;
      this.#peerTicks.clear();
      this.#contactTick = this.#tick;
      this.#hasLeaderResigned = false;
    });
  }

  get silentTicks(): number {
    return this.#tick - this.#contactTick;
  }

  onMessage({ type, from, term, reject }: Message): void {
    const { isLeader, lastKnown } = this.#leadership;
    if (isLeader) {
      const isResponse = type === MessageType.HeartbeatResp || type === MessageType.AppResp;
      // A request for a vote ends this term. The former leader must then know that it is not cut off.
      if ((isResponse || type === MessageType.Vote) && term >= (lastKnown?.term ?? 0))
        this.#peerTicks.set(from, this.#tick);
    } else if (from === lastKnown?.leader && LEADER_MESSAGES.has(type)) this.#contactTick = this.#tick;
    else if (LOSS_REPORTS.has(type) && !reject) {
      this.#peerTicks.set(from, this.#tick);
      if (from === lastKnown?.leader && type === MessageType.HeartbeatResp && term === lastKnown.term)
        this.#hasLeaderResigned = true;
    }
  }

  tick(configuration: Configuration): void {
    this.#tick++;
    if (this.#peerTicks.size > MAX_PEERS) this.#peerTicks.clear();
    if (this.#leadership.isLeader) this.#contactTick = Math.max(this.#contactTick, this.#quorumTick(configuration));
  }

  /** Checks whether a quorum, which may include this member, has reported the loss of its leader in the last `ticks`. */
  isLossShared(configuration: Configuration, ticks: number): boolean {
    return !this.#leadership.isLeader && this.#tick - this.#quorumTick(configuration) <= ticks;
  }

  /** Checks whether a peer has responded to this leader, or has reported a loss to this follower, in the last `ticks`. */
  hasHeardFrom(id: NodeId, ticks: number): boolean {
    return this.#tick - (this.#peerTicks.get(id) ?? -Infinity) <= ticks;
  }

  /**
   * Returns the reports of this member's loss. A report is a heartbeat response in the lost leader's term, which Raft
   * ignores on any member but the leader. That leader therefore gets reports only after it has stepped down.
   */
  lossReports(configuration: Configuration): readonly Message[] {
    const { isLeader, lastKnown } = this.#leadership;
    if (isLeader || !lastKnown) return [];
    const fields = { type: MessageType.HeartbeatResp, from: this.#selfId, term: lastKnown.term };
    return [...jointVoters(configuration), ...configuration.learners]
      .filter((id) => id !== this.#selfId && (id !== lastKnown.leader || this.#hasLeaderResigned))
      .map((to) => makeMessage({ ...fields, to }));
  }

  /** Returns the latest tick that a quorum has reached in `#peerTicks`. */
  #quorumTick(configuration: Configuration): number {
    const tickOf = (id: NodeId): number => (id === this.#selfId ? this.#tick : (this.#peerTicks.get(id) ?? 0));
    return Math.min(this.#tick, jointCommittedIndex(configuration, tickOf));
  }
}
