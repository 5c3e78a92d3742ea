import { DomainError } from "../base/domain-error.ts";
import type { Node } from "../node/node.ts";
import type { StreamCall } from "../rpc/service.ts";
import { WrappedStream } from "./wrapped-stream.ts";

/** How long a stream that requires a leader stays open without one, in election timeouts (etcd's v3rpc interceptor). */
const LEADERLESS_ELECTIONS = 3;

/** The parts of a node that are needed to determine how long it has been without a leader. */
export type LeaderSource = Pick<Node, "leadership" | "clock" | "config">;

/**
 * Wraps a stream so that it fails with no-leader once the member has had no leader for too long. To the handler, this
 * looks like a cancellation by the client: the requests end, and waits for the client return.
 */
export class LeaderBoundCall extends WrappedStream {
  readonly requests: AsyncIterable<unknown>;
  readonly #lost = Promise.withResolvers<never>();
  readonly #timer: { cancel(): void };
  readonly #onCancelled: (() => void)[] = [];
  #isLost = false;
  #endRequests: () => void = () => undefined;

  constructor(node: LeaderSource, call: StreamCall<unknown, unknown>) {
    super(call);
    this.requests = this.#readUntilLeaderLost(call.requests);
    // Code that awaits the promise still gets the rejection. It is not a bug if nothing awaits it.
    this.#lost.promise.catch(() => undefined);
    const { tickMs, electionTicks } = node.config;
    const electionMs = tickMs * electionTicks;
    this.#timer = node.clock.every(electionMs, () => {
      const sinceMs = node.leadership.leaderlessSinceMs;
      if (sinceMs === undefined) return;
      if (node.clock.monotonicMs() - sinceMs >= LEADERLESS_ELECTIONS * electionMs) this.#onLeaderLost();
    });
  }

  /** Rejects with no-leader once there has been no leader for too long. */
  get lost(): Promise<never> {
    return this.#lost.promise;
  }

  override get isCancelled(): boolean {
    return this.#isLost || super.isCancelled;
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
    if (this.#isLost) once();
    else this.#onCancelled.push(once);
    super.onCancelled(once);
  }

  override send(message: unknown): boolean {
    return this.#isLost || super.send(message);
  }

  override drained(): Promise<void> {
    return this.#isLost ? Promise.resolve() : super.drained();
  }

  #onLeaderLost(): void {
    if (this.#isLost) return;
    this.#isLost = true;
    this.#timer.cancel();
    this.#lost.reject(new DomainError("no-leader"));
    this.#endRequests();
    for (const run of this.#onCancelled) run();
  }

  /**
   * Yields requests until the leader is lost. Each request gets its own promise, because racing them against a promise
   * that lives as long as the stream would retain them all in memory.
   */
  async *#readUntilLeaderLost(requests: AsyncIterable<unknown>): AsyncGenerator<unknown> {
    const iterator = requests[Symbol.asyncIterator]();
    while (!this.#isLost) {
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
