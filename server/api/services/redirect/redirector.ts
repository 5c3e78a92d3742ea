import { must } from "../../../lib/base/assert.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { IMPAIRMENT_CAUSES } from "../../../lib/base/impairment-cause.ts";
import { requestTimeoutMs } from "../../../member/assembly/node-options.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { CallContext, CallOrigin } from "../../../lib/rpc/service.ts";

/** How often etcd's Go client tries a call. */
const GO_CLIENT_ATTEMPTS = 100;
/** In this first part of an impairment, which includes the move of its streams, a refusal drains at once. */
const PROMPT_DRAIN_ELECTION_TIMEOUTS = 3;
/** The longest time, in election timeouts, for which a refused client keeps its connection. */
const MAX_DRAIN_DELAY_ELECTION_TIMEOUTS = 30;
/** The members of a cluster that is shut down as a whole usually stop within this time of each other. */
const LINGER_MS = 3000;
/** A sole member only has to finish the writes that are under way, and its cluster is down until it has restarted. */
const SOLE_MEMBER_LINGER_MS = 250;
/** The least time between two connections that a learner drains. A client that lists it connects again at once. */
const LEARNER_DRAIN_INTERVAL_MS = 50;

/** The parts of a node that are needed to send its clients away. */
export type RedirectSource = Pick<Node, "impairment" | "clock" | "config" | "machine" | "logins" | "isLearner">;

/** Refuses the calls of an impaired member, and moves their connections. */
export class Redirector {
  readonly node: RedirectSource;
  readonly electionTimeoutMs: number;
  /** How long a new call waits for its refusal. A client's attempts then outlast a request's timeout, and do not spin. */
  readonly holdMs: number;
  /** The time after which each refused connection is drained. */
  readonly #drainTimes = new WeakMap<CallOrigin, number>();
  #nextLearnerDrainMs = -Infinity;

  constructor(node: RedirectSource) {
    this.node = node;
    this.electionTimeoutMs = node.config.tickMs * node.config.electionTicks;
    this.holdMs = requestTimeoutMs(node.config) / GO_CLIENT_ATTEMPTS;
  }

  /** How long a stopping member serves a stream that must see the cluster's last write. */
  get lingerMs(): number {
    return this.node.machine.membership.members.length === 1 ? SOLE_MEMBER_LINGER_MS : LINGER_MS;
  }

  /** Checks whether the call would wait for a login that another member has served. */
  awaitsLogin(call: CallContext): boolean {
    const token = call.metadata("token");
    return token !== undefined && this.node.logins.isPending(token);
  }

  /** Returns the error for a call that has had no effect. Call it only while the member is impaired. */
  refuse({ origin }: CallContext, fault: "impaired" | "not-submitted"): DomainError {
    const cause = must(this.node.impairment.cause, "only an impaired member sends clients away");
    if (origin) this.#drainIfDue(origin);
    return new DomainError(fault, fault === "impaired" ? { detail: IMPAIRMENT_CAUSES[cause] } : {});
  }

  /**
   * Moves the connection of a call that this learner will refuse. Behind a gateway or a load balancer, the client would
   * otherwise send all its calls here until the promotion.
   */
  leaveLearner({ origin }: CallContext): void {
    const nowMs = this.node.clock.monotonicMs();
    if (nowMs < this.#nextLearnerDrainMs) return;
    this.#nextLearnerDrainMs = nowMs + LEARNER_DRAIN_INTERVAL_MS;
    origin?.drain?.();
  }

  /**
   * A client behind a load balancer reaches another member only on a new connection. If the quorum is lost, it keeps
   * coming back. The later in an impairment a connection is first refused, the longer it therefore stays.
   */
  #drainIfDue(origin: CallOrigin): void {
    const { clock, impairment } = this.node;
    const nowMs = clock.monotonicMs();
    const lateMs = nowMs - impairment.sinceMs - PROMPT_DRAIN_ELECTION_TIMEOUTS * this.electionTimeoutMs;
    const delayMs = Math.min(lateMs / 2, MAX_DRAIN_DELAY_ELECTION_TIMEOUTS * this.electionTimeoutMs);
    const dueMs = this.#drainTimes.get(origin) ?? nowMs + delayMs;
    this.#drainTimes.set(origin, dueMs);
    if (nowMs >= dueMs) origin.drain?.();
  }
}
