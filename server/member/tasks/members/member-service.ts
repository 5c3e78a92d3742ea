import { DomainError } from "../../../lib/base/domain-error.ts";
import { NO_NODE, type NodeId } from "../../../lib/base/ids.ts";
import type { Member } from "../../../state/cluster/member.ts";
import { standbyRefusal } from "../../../state/cluster/switchover.ts";
import type { Leadership } from "../../../consensus/driver/leadership.ts";
import { NodeStats } from "../node-stats.ts";
import { pause } from "../../../lib/ports/pause.ts";
import type { RequestContext } from "../proposals.ts";
import type { MemberChanges } from "./member-changes.ts";
import { StandbyChanges, type StandbyChangesOptions } from "./standby-changes.ts";

/** The delay between attempts to reach the leader. */
const RETRY_MS = 100;

export interface MemberServiceOptions extends StandbyChangesOptions {
  readonly changes: MemberChanges;
  readonly leadership: Leadership;
  readonly requestTimeoutMs: number;
  readonly stats?: NodeStats | undefined;
}

/** The progress of a member replacement. */
export interface Replacement {
  readonly phase: "learner" | "replaced";
  readonly successor: Member;
}

/**
 * The membership operations that the API calls: list, add, remove, update, promote and replace. All but `replace` work
 * on any member, and a follower forwards a promotion to the leader.
 */
export class MemberService {
  readonly standby: StandbyChanges;
  readonly #options: MemberServiceOptions;
  readonly #stats: NodeStats;

  constructor(options: MemberServiceOptions) {
    this.standby = new StandbyChanges(options);
    this.#options = options;
    this.#stats = options.stats ?? new NodeStats();
  }

  /** Returns the members as applied on this member, in ascending order of ID. */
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

  /** Promotes a learner to a voter. Works on any member, because a follower forwards it with the caller's token. */
  async promote(id: NodeId, context: RequestContext, token?: string): Promise<void> {
    const { leadership, replica, calls, clock, requestTimeoutMs } = this.#options;
    if (replica.machine.membership.isStandby(id))
      throw standbyRefusal("only a switchover promotes a member of the standby");
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
    for (;;) {
      if (context.isCancelled) throw new DomainError("canceled");
      if (leadership.isLeader) return this.promoteAsLeader(id, context);
      const leader = leadership.leader === NO_NODE ? undefined : replica.machine.membership.member(leadership.leader);
      const timeoutMs = deadlineMs - clock.monotonicMs();
      if (timeoutMs <= 0) throw new DomainError("timeout");
      if (leader) {
        try {
          await calls.promote(leader.peerUrls, id, timeoutMs, token);
          return;
        } catch (error) {
          // A rejection by the leader is final. A failure to reach the leader is retried.
          if (error instanceof DomainError && error.fault !== "not-leader" && error.fault !== "timeout") throw error;
        }
      }
      await pause(clock, RETRY_MS);
    }
  }

  /** Promotes a learner on the leader, and updates the promotion metrics. */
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
   * Replaces a voter with a new member, in two calls on the leader. The first call adds a learner, which may share the
   * voter's peer URLs. A call after the learner has caught up swaps the two in one joint change. Calls are safe to
   * repeat.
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
      await changes.swapMembers(successor.id, replaced, context);
    } catch (error) {
      if (error instanceof DomainError && error.fault === "learner-not-ready") return { phase: "learner", successor };
      throw error;
    }
    return { phase: "replaced", successor: membership.member(successor.id) ?? successor };
  }
}
