import { DomainError } from "../../lib/base/domain-error.ts";
import type { LeaseId } from "../../lib/base/ids.ts";
import type { LoopClock } from "../../lib/ports/clock.ts";
import { WaitingRenewals, type Renewal } from "./waiting-renewals.ts";

/** The maximum number of concurrent calls. Each takes a connection. */
export const MAX_SINGLE_CALLS = 64;
/** While this many calls are in flight, only a stream that has none may start one. */
export const MAX_PIPELINED_CALLS = 32;

/** The renewals of one client stream. */
interface Lane {
  readonly waiting: WaitingRenewals<number>;
  calls: number;
}

/**
 * Forwards renewals with etcd's call, one lease at a time, and serves the client streams round-robin. etcd holds the call
 * for an expired lease until it has revoked it, so a few streams must not take every connection.
 */
export class SingleRenewals {
  readonly #clock: LoopClock;
  readonly #send: (id: LeaseId) => Promise<number>;
  readonly #lanes = new WeakMap<object, Lane>();
  /** The lanes with waiting renewals, in the order of their turns. The busy ones have a call in flight. */
  readonly #idleLanes = new Set<Lane>();
  readonly #busyLanes = new Set<Lane>();
  readonly #inFlight = new Set<Renewal<number>>();

  constructor(clock: LoopClock, send: (id: LeaseId) => Promise<number>) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Resolves with the new TTL. A stream's renewals of one lease share a call that has not left yet. */
  add(id: LeaseId, stream: object): Promise<number> {
    const lane = this.#lanes.get(stream) ?? { waiting: new WaitingRenewals<number>(), calls: 0 };
    this.#lanes.set(stream, lane);
    const result = lane.waiting.add(id);
    (lane.calls === 0 ? this.#idleLanes : this.#busyLanes).add(lane);
    this.#startCalls();
    return result;
  }

  /** Rejects every renewal that is waiting or in flight. */
  fail(error: unknown): void {
    for (const { result } of this.#inFlight) result.reject(error);
    this.#failWaiting(error);
  }

  #startCalls(): void {
    while (this.#inFlight.size < MAX_SINGLE_CALLS) {
      const mayPipeline = this.#idleLanes.size === 0 && this.#inFlight.size < MAX_PIPELINED_CALLS;
      const lanes = mayPipeline ? this.#busyLanes : this.#idleLanes;
      const [lane] = lanes;
      const renewal = lane?.waiting.take(1)[0];
      if (!lane || !renewal) return;
      lanes.delete(lane);
      if (lane.waiting.length > 0) this.#busyLanes.add(lane);
      void this.#call(lane, renewal);
    }
  }

  async #call(lane: Lane, renewal: Renewal<number>): Promise<void> {
    lane.calls++;
    this.#inFlight.add(renewal);
    try {
      renewal.result.resolve(await this.#send(renewal.id));
    } catch (error) {
      renewal.result.reject(error);
      // Behind calls that time out one after another, the waiting renewals would miss their deadlines.
      if (!(error instanceof DomainError)) this.#failWaiting(error);
    }
    // The connection becomes free one event-loop iteration later, and the next call can then reuse it.
    this.#clock.nextIteration(() => {
      this.#inFlight.delete(renewal);
      if (--lane.calls === 0 && this.#busyLanes.delete(lane)) this.#idleLanes.add(lane);
      this.#startCalls();
    });
  }

  #failWaiting(error: unknown): void {
    for (const lanes of [this.#idleLanes, this.#busyLanes]) {
      for (const lane of lanes) lane.waiting.rejectAll(error);
      lanes.clear();
    }
  }
}
