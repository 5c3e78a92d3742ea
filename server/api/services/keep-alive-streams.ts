import { DomainError } from "../../lib/base/domain-error.ts";
import { Fifo } from "../../lib/base/fifo.ts";
import type { LeaseId } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from "../../lib/proto/gen/rpc_pb.js";
import type { CallContext, StreamCall } from "../../lib/rpc/service.ts";
import { LongCall } from "./long-call.ts";

/** The renewals of one stream that may be under way. A client has one stream for all its leases. */
export const MAX_STREAM_RENEWALS = 1024;
/** While this many renewals are under way on a member, each stream has only `MIN_STREAM_RENEWALS`. */
export const MAX_MEMBER_RENEWALS = 16_384;
/** Streams that do not read can hold the member's limit. This many keep the others as fast as in etcd. */
export const MIN_STREAM_RENEWALS = 16;
/** A renewal that has waited this long for its turn gets a second timeout. */
const LATE_TURN_MS = 500;

type KeepAliveCall = StreamCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse>;

interface Renewal {
  readonly response: LeaseKeepAliveResponse;
  readonly atMs: number;
}

export interface Renewer {
  /** Rejects unless the caller may renew the lease. Returns undefined if there is nothing to check. */
  authorize(id: LeaseId, call: CallContext): Promise<void> | undefined;
  renew(id: LeaseId, call: KeepAliveCall): Promise<LeaseKeepAliveResponse>;
}

/** Serves a member's keep-alive streams. A stream has many renewals under way, and gets the responses in order. */
export class KeepAliveStreams {
  readonly #renewer: Renewer;
  readonly #clock: Pick<Clock, "monotonicMs">;
  #underWay = 0;

  constructor(renewer: Renewer, clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
    this.#renewer = renewer;
  }

  /** A renewal that fails ends the stream, after the responses to the earlier ones. */
  serve(call: KeepAliveCall): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#read(call, reject).then(resolve, reject);
    });
  }

  async #read(call: KeepAliveCall, fail: (error: unknown) => void): Promise<void> {
    const unanswered = new Fifo<Promise<void>>();
    const onAnswered = (): void => {
      this.#underWay--;
      void unanswered.take();
    };
    const onFailed = (error: unknown): void => {
      this.#underWay--;
      fail(error);
    };
    const longCall = new LongCall(call);
    let last: Promise<void> | undefined;
    for await (const { ID } of call.requests) {
      // One check at a time, because it may wait for a login or verify a signature.
      const authorizing = this.#renewer.authorize(ID, longCall);
      if (authorizing) await authorizing.catch((error: unknown) => rejectAfter(last, error));
      this.#underWay++;
      last = this.#respondAfter(last, ID, call);
      last.then(onAnswered, onFailed);
      unanswered.push(last);
      while (unanswered.length >= this.#streamLimit) await unanswered.peek();
    }
    await last;
  }

  /**
   * Clients count the TTL from the response, so the time that it waits behind earlier ones is taken off. A second
   * renewal would make the later responses wait even longer.
   */
  async #respondAfter(previous: Promise<void> | undefined, id: LeaseId, call: KeepAliveCall): Promise<void> {
    const startMs = this.#clock.monotonicMs();
    const renewal = this.#renew(id, call);
    // A failure is reported in its turn.
    renewal.catch(() => undefined);
    await previous;
    const isLate = this.#clock.monotonicMs() - startMs >= LATE_TURN_MS;
    const { response, atMs } = await (isLate ? this.#retryTimeout(renewal, id, call) : renewal);
    const heldSeconds = Math.round((this.#clock.monotonicMs() - atMs) / 1000);
    if (heldSeconds > 0 && response.TTL > 0n) response.TTL = BigInt(Math.max(1, Number(response.TTL) - heldSeconds));
    if (!call.send(response)) await call.drained();
  }

  #renew(id: LeaseId, call: KeepAliveCall): Promise<Renewal> {
    return this.#renewer.renew(id, call).then((response) => ({ response, atMs: this.#clock.monotonicMs() }));
  }

  /** As in etcd, a renewal's timeout counts from its turn. Thousands of expired leases take longer than one timeout. */
  #retryTimeout(renewal: Promise<Renewal>, id: LeaseId, call: KeepAliveCall): Promise<Renewal> {
    return renewal.catch((error: unknown) => {
      if (error instanceof DomainError && error.fault === "timeout") return this.#renew(id, call);
      throw error;
    });
  }

  get #streamLimit(): number {
    return this.#underWay < MAX_MEMBER_RENEWALS ? MAX_STREAM_RENEWALS : MIN_STREAM_RENEWALS;
  }
}

async function rejectAfter(previous: Promise<void> | undefined, error: unknown): Promise<never> {
  await previous;
  throw error;
}
