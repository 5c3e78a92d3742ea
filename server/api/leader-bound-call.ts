import { DomainError } from "../base/domain-error.ts";
import type { Node } from "../node/node.ts";
import type { StreamCall } from "../rpc/service.ts";
import { WrappedStream } from "./wrapped-stream.ts";

/**
 * The number of election timeouts without a leader after which a stream that requires a leader fails (etcd's v3rpc
 * interceptor).
 */
const MAX_LEADERLESS_ELECTION_TIMEOUTS = 3;

/** The parts of a node that are needed to determine how long it has been without a leader. */
export type LeaderSource = Pick<Node, "leadership" | "clock" | "config">;

/**
 * Wraps a stream so that it fails with no-leader once the member has had no leader for too long. To the handler, this
 * looks like a cancellation by the client: the request iterator finishes, and `drained` returns immediately.
 */
export class LeaderBoundCall extends WrappedStream {
  readonly requests: AsyncIterable<unknown>;
  readonly #leaderLost = Promise.withResolvers<never>();
  readonly #timer: { cancel(): void };
  readonly #cancelListeners: (() => void)[] = [];
  #isLeaderLost = false;
  #endRequests: () => void = () => undefined;

  constructor(node: LeaderSource, call: StreamCall<unknown, unknown>) {
    super(call);
    this.requests = this.#readUntilLeaderLost(call.requests);
    // Avoid an unhandled rejection if nothing awaits the promise. Code that does await it still gets the error.
    this.#leaderLost.promise.catch(() => undefined);
    const { tickMs, electionTicks } = node.config;
    const electionTimeoutMs = tickMs * electionTicks;
    this.#timer = node.clock.every(electionTimeoutMs, () => {
      const sinceMs = node.leadership.leaderlessSinceMs;
      if (sinceMs === undefined) return;
      if (node.clock.monotonicMs() - sinceMs >= MAX_LEADERLESS_ELECTION_TIMEOUTS * electionTimeoutMs)
        this.#onLeaderLost();
    });
  }

  /** Rejects with no-leader once there has been no leader for too long. */
  get leaderLost(): Promise<never> {
    return this.#leaderLost.promise;
  }

  override get isCancelled(): boolean {
    return this.#isLeaderLost || super.isCancelled;
  }

  /** Stops checking for a leader. Call it when the stream has finished. */
  release(): void {
    this.#timer.cancel();
  }

  override onCancelled(run: () => void): void {
    let hasRun = false;
    const once = (): void => {
      if (!hasRun) run();
      hasRun = true;
    };
    if (this.#isLeaderLost) once();
    else this.#cancelListeners.push(once);
    super.onCancelled(once);
  }

  override send(message: unknown): boolean {
    return this.#isLeaderLost || super.send(message);
  }

  override drained(): Promise<void> {
    return this.#isLeaderLost ? Promise.resolve() : super.drained();
  }

  #onLeaderLost(): void {
    if (this.#isLeaderLost) return;
    this.#isLeaderLost = true;
    this.#timer.cancel();
    this.#leaderLost.reject(new DomainError("no-leader"));
    this.#endRequests();
    for (const run of this.#cancelListeners) run();
  }

  /**
   * Yields requests until the leader is lost. Each request gets its own promise, because racing them against a promise
   * that lives as long as the stream would retain them all in memory.
   */
  async *#readUntilLeaderLost(requests: AsyncIterable<unknown>): AsyncGenerator<unknown> {
    const iterator = requests[Symbol.asyncIterator]();
    while (!this.#isLeaderLost) {
      const next = await new Promise<IteratorResult<unknown>>((resolve, reject) => {
        this.#endRequests = () => {
          resolve({ done: true, value: undefined });
        };
        iterator.next().then(resolve, reject);
      });
      if (next.done === true) return;
      yield next.value;
    }
  }
}
