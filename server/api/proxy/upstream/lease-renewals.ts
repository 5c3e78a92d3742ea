import { create } from "@bufbuild/protobuf";
import {
  Lease,
  LeaseKeepAliveRequestSchema,
  type LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import { pause } from "../../../lib/timers/pause.ts";
import { originWith, type Upstream, type UpstreamStream } from "./upstream.ts";

/** How long a renewal is retried, including on other members, before its client gets the error. */
const RENEWAL_TIMEOUT_MS = 10_000;
/** The delay before failed renewals are sent to another member. */
const RETRY_PAUSE_MS = 100;

type Stream = UpstreamStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>;

interface Renewal extends PromiseWithResolvers<LeaseKeepAliveResponse> {
  readonly startedAtMs: number;
  /** The stream that has the request. A second request on it would get a response that a later renewal could take. */
  sentOn?: Stream;
  /** The renewal that is sent when this one has its response. */
  next?: Renewal;
}

/**
 * Renews leases for one or more client streams. They share one stream to the cluster, with at most one renewal
 * per lease in flight.
 */
export class LeaseRenewals {
  readonly #upstream: Upstream;
  readonly #token: string | undefined;
  readonly #pendingRenewals = new Map<bigint, Renewal>();
  #userCount = 0;
  #stream: Stream | undefined;

  constructor(upstream: Upstream, token: string | undefined) {
    this.#upstream = upstream;
    this.#token = token;
  }

  /** Whether the stream has no users left. */
  get isUnused(): boolean {
    return this.#userCount === 0;
  }

  /** Registers a user of the stream. The stream is closed when its last user calls `leave`. */
  join(): void {
    this.#userCount++;
  }

  leave(): void {
    this.#userCount--;
    if (this.#userCount > 0) return;
    this.#stream?.cancel();
    this.#stream = undefined;
    this.#pendingRenewals.clear();
  }

  /**
   * Renews a lease. The caller counts the TTL from the time of this call, so it must not get the response to an earlier
   * request. Callers that find a request in flight therefore share the next one.
   */
  renew(id: bigint): Promise<LeaseKeepAliveResponse> {
    const pending = this.#pendingRenewals.get(id);
    if (pending) return (pending.next ??= newRenewal()).promise;
    const renewal = newRenewal();
    this.#send(id, renewal);
    return renewal.promise;
  }

  #send(id: bigint, renewal: Renewal): void {
    const stream = this.#open();
    if (renewal.sentOn === stream) return;
    renewal.sentOn = stream;
    this.#pendingRenewals.set(id, renewal);
    stream.send(create(LeaseKeepAliveRequestSchema, { ID: id }));
  }

  #onResponse(response: LeaseKeepAliveResponse): void {
    const renewal = this.#pendingRenewals.get(response.ID);
    this.#pendingRenewals.delete(response.ID);
    renewal?.resolve(response);
    if (renewal?.next && !this.isUnused) this.#send(response.ID, renewal.next);
  }

  #open(): Stream {
    if (this.#stream) return this.#stream;
    const stream = this.#upstream.duplex(Lease.method.leaseKeepAlive, originWith({ token: this.#token }));
    this.#stream = stream;
    void this.#read(stream);
    return stream;
  }

  async #read(stream: Stream): Promise<void> {
    let failure: unknown = new RpcError(Code.UNAVAILABLE, "the cluster closed the lease keepalive stream");
    try {
      for await (const response of stream) this.#onResponse(response);
    } catch (error) {
      failure = error;
    }
    if (this.#stream !== stream) return;
    this.#stream = undefined;
    await this.#retryPending(failure);
  }

  /**
   * Retries the pending renewals after a transient stream failure. Rejects them after any other failure, or if they are
   * older than `RENEWAL_TIMEOUT_MS`. Repeating a renewal on another stream is harmless.
   */
  async #retryPending(failure: unknown): Promise<void> {
    const isTransient = failure instanceof RpcError && failure.code === Code.UNAVAILABLE;
    const nowMs = performance.now();
    for (const [id, { startedAtMs, reject, next }] of this.#pendingRenewals) {
      if (isTransient && nowMs - startedAtMs < RENEWAL_TIMEOUT_MS) continue;
      this.#pendingRenewals.delete(id);
      reject(failure);
      next?.reject(failure);
    }
    if (this.#pendingRenewals.size === 0) return;
    await pause(RETRY_PAUSE_MS);
    if (this.isUnused) return;
    for (const [id, renewal] of this.#pendingRenewals) this.#send(id, renewal);
  }
}

function newRenewal(): Renewal {
  return { ...Promise.withResolvers<LeaseKeepAliveResponse>(), startedAtMs: performance.now() };
}
