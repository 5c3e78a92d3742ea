import { DomainError } from "../../lib/base/domain-error.ts";
import { NO_NODE } from "../../lib/base/ids.ts";
import type { Node } from "../../member/assembly/node.ts";
import { ROUGHLY, type Timer } from "../../lib/ports/clock.ts";
import type { BoundMethod, CallContext, StreamCall, StreamHandler } from "../../lib/rpc/service.ts";
import { InterruptibleStream } from "./interruptible-stream.ts";
import { followsRedirects } from "../../lib/rpc/follows-redirects.ts";

/**
 * The number of election timeouts without a leader after which a stream that requires a leader fails (etcd's v3rpc
 * interceptor).
 */
const MAX_LEADERLESS_ELECTION_TIMEOUTS = 3;

/** The parts of a node that are needed to determine how long it has been without a leader. */
export type LeaderSource = Pick<Node, "leadership" | "clock" | "config">;

/**
 * Rejects calls that require a leader (clientv3's WithRequireLeader) while there is none, and cancels their streams if
 * the leader is lost later. The client can then try another member instead of waiting in vain (etcd's v3rpc
 * interceptor).
 */
export function requireLeader(node: LeaderSource, methods: readonly BoundMethod[]): readonly BoundMethod[] {
  const monitor = new LeaderMonitor(node);
  return methods.map((method) => {
    if (method.kind === "unary") {
      const { handle } = method;
      // etcd's Go client logs in before it opens a stream, and the login's failure closes that stream for good.
      const precedesStreams = method.name === "Authenticate";
      return {
        ...method,
        handle: (request, call) => {
          if (!precedesStreams || !mayAwaitElection(node, call)) checkLeader(node, call);
          return handle(request, call);
        },
      };
    }
    const { handle } = method;
    return {
      ...method,
      handle: async (call: StreamCall<unknown, unknown>) => {
        if (!mayAwaitElection(node, call)) checkLeader(node, call);
        if (needsLeader(call)) await monitor.run(call, handle);
        else await handle(call);
      },
    };
  });
}

/** Ends the streams that require a leader once it is overdue. They share one timer, because there may be thousands. */
class LeaderMonitor {
  readonly #node: LeaderSource;
  readonly #streams = new Set<InterruptibleStream>();
  #timer: Timer | undefined;

  constructor(node: LeaderSource) {
    this.#node = node;
  }

  async run(call: StreamCall<unknown, unknown>, handle: StreamHandler<unknown, unknown>): Promise<void> {
    const { clock, config } = this.#node;
    const stream = new InterruptibleStream(call);
    this.#streams.add(stream);
    this.#timer ??= clock.every(config.tickMs * config.electionTicks, () => this.#check(), ROUGHLY);
    try {
      await stream.run(handle);
    } finally {
      this.#streams.delete(stream);
      if (this.#streams.size === 0) {
        this.#timer?.cancel();
        this.#timer = undefined;
      }
    }
  }

  #check(): void {
    if (!isLeaderOverdue(this.#node)) return;
    const error = new DomainError("no-leader");
    for (const stream of this.#streams) stream.interrupt(error);
  }
}

/**
 * Checks whether a new stream is treated like one that was open when the leader was lost. Another member may have sent
 * it here during an election, and its client would close it for good at no-leader.
 */
function mayAwaitElection(node: LeaderSource, call: CallContext): boolean {
  const isElecting = node.leadership.leaderlessSinceMs !== undefined && !isLeaderOverdue(node);
  return isElecting && node.config.redirectsClients && followsRedirects(call);
}

function isLeaderOverdue({ leadership, clock, config }: LeaderSource): boolean {
  const sinceMs = leadership.leaderlessSinceMs;
  const limitMs = MAX_LEADERLESS_ELECTION_TIMEOUTS * config.tickMs * config.electionTicks;
  return sinceMs !== undefined && clock.monotonicMs() - sinceMs >= limitMs;
}

/** Checks whether the client requires a leader for this call. */
function needsLeader(call: CallContext): boolean {
  return call.metadata("hasleader") === "true";
}

function checkLeader(node: LeaderSource, call: CallContext): void {
  if (node.leadership.leader === NO_NODE && needsLeader(call)) throw new DomainError("no-leader");
}
