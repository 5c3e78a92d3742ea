import { DomainError } from "../../base/domain-error.ts";
import { NO_NODE, type NodeId } from "../../base/ids.ts";
import type { Member } from "../../cluster/member.ts";
import type { Clock } from "../../ports/clock.ts";
import type { PeerCalls } from "../../ports/network.ts";
import type { Leadership } from "../leadership.ts";
import type { MemberChanges } from "./member-changes.ts";
import { NodeStats } from "../node-stats.ts";
import { pause } from "../../ports/pause.ts";
import type { RequestContext } from "../proposals.ts";
import type { Replica } from "../../data-dir/replica.ts";

/** How often the leader is looked for again. */
const RETRY_MS = 100;

export interface MemberServiceOptions {
  readonly replica: Replica;
  readonly leadership: Leadership;
  readonly changes: MemberChanges;
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly stats?: NodeStats | undefined;
}

/** What a replacement has come to. */
export interface Replacement {
  readonly phase: "learner" | "replaced";
  readonly successor: Member;
}

/**
 * The membership operations that the API calls: list, add, remove, update, promote and replace. All but `replace` work
 * on any member, and a follower forwards a promotion to the leader.
 */
export class MemberService {
  readonly #options: MemberServiceOptions;
  readonly #stats: NodeStats;

  constructor(options: MemberServiceOptions) {
    this.#options = options;
    this.#stats = options.stats ?? new NodeStats();
  }

  /** By ascending id, as applied here. */
  list(): readonly Member[] {
    return this.#options.replica.machine.membership.members;
  }

  add(peerUrls: readonly string[], isLearner: boolean, context: RequestContext): Promise<Member> {
    return this.#options.changes.add(peerUrls, isLearner, context);
  }

  remove(id: NodeId, context: RequestContext): Promise<void> {
    return this.#options.changes.remove(id, context);
  }

  update(id: NodeId, peerUrls: readonly string[], context: RequestContext): Promise<void> {
    return this.#options.changes.update(id, peerUrls, context);
  }

  /** Gives a learner its vote. Any member may be asked: it asks the leader. */
  async promote(id: NodeId, context: RequestContext): Promise<void> {
    const { leadership, replica, calls, clock, requestTimeoutMs } = this.#options;
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
    for (;;) {
      if (context.isCancelled) throw new DomainError("canceled");
      if (leadership.isLeader) return this.promoteAsLeader(id, context);
      const leader = leadership.leader === NO_NODE ? undefined : replica.machine.membership.member(leadership.leader);
      const timeoutMs = deadlineMs - clock.monotonicMs();
      if (timeoutMs <= 0) throw new DomainError("timeout");
      if (leader) {
        try {
          await calls.promote(leader.peerUrls, id, timeoutMs);
          return;
        } catch (error) {
          // The leader's verdict is final; that it could not be reached is not.
          if (error instanceof DomainError && error.fault !== "not-leader" && error.fault !== "timeout") throw error;
        }
      }
      await pause(clock, RETRY_MS);
    }
  }

  /** The leader's part of `promote`. */
  async promoteAsLeader(id: NodeId, context: RequestContext): Promise<void> {
    try {
      await this.#options.changes.promote(id, context);
      this.#stats.consensus.promotions++;
    } catch (error) {
      if (error instanceof DomainError && error.fault !== "not-leader")
        this.#stats.consensus.onPromotionFailed(error.fault);
      throw error;
    }
  }

  /**
   * Puts a new member in the place of a voter, in two calls on the leader: the first adds a learner that may share the
   * voter's peer URLs, one after it has caught up swaps the two in one joint change. Safe to repeat.
   */
  async replace(replaced: NodeId, peerUrls: readonly string[], context: RequestContext): Promise<Replacement> {
    const { leadership, replica, changes } = this.#options;
    if (!leadership.isLeader) throw new DomainError("not-leader");
    const { membership } = replica.machine;
    const successor = membership.members.find((member) => member.replaces === replaced);
    if (!successor) {
      const voter = membership.member(replaced);
      if (!voter || voter.isLearner) throw new DomainError("member-not-found");
      return { phase: "learner", successor: await changes.add(peerUrls, true, context, replaced) };
    }
    if (!successor.isLearner) return { phase: "replaced", successor };
    try {
      await changes.swap(successor.id, replaced, context);
    } catch (error) {
      if (error instanceof DomainError && error.fault === "learner-not-ready") return { phase: "learner", successor };
      throw error;
    }
    return { phase: "replaced", successor: membership.member(successor.id) ?? successor };
  }
}
