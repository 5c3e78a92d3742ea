import type { MessageInitShape } from "@bufbuild/protobuf";
import type {
  LeaseGrantRequestSchema,
  LeaseGrantResponse,
  LeaseKeepAliveRequestSchema,
  LeaseKeepAliveResponse,
  LeaseRevokeRequestSchema,
} from "../lib/proto/gen/rpc_pb.js";
import { Code, RpcError } from "../lib/rpc/status.ts";
import { Backoff } from "./backoff.ts";
import { FOLLOWS_REDIRECTS, type CallOptions, type DuplexStream } from "./calls.ts";
import { isTransientFailure } from "./transient-failure.ts";
import { renewalPeriodMs } from "./renewal-period.ts";
import { realTiming, type Timing } from "./timing.ts";

/** The part of `Client` that a lease uses. */
export interface LeaseClient {
  readonly lease: {
    leaseGrant(request: MessageInitShape<typeof LeaseGrantRequestSchema>): Promise<LeaseGrantResponse>;
    leaseRevoke(request: MessageInitShape<typeof LeaseRevokeRequestSchema>): Promise<unknown>;
    leaseKeepAlive(
      options?: CallOptions,
    ): DuplexStream<MessageInitShape<typeof LeaseKeepAliveRequestSchema>, LeaseKeepAliveResponse>;
  };
  connect(): Promise<void>;
  moveOn(): void;
}

export interface LeaseOptions {
  readonly ttlSeconds: number;
  /** The ID of the new lease. By default, the server chooses one. */
  readonly id?: bigint;
}

/**
 * A lease that the client renews in the background, across broken connections and member failures. Create one with
 * `KeptLease.grant`.
 *
 * The `lost` signal is aborted no later than the earliest time at which the server could expire the lease. Code that
 * holds a lock through the lease can therefore stop in time.
 */
export class KeptLease {
  readonly id: bigint;
  /** The TTL that the server granted, which is at least the requested one. */
  readonly ttlSeconds: number;
  readonly #client: LeaseClient;
  readonly #timing: Timing;
  readonly #lostController = new AbortController();
  /** The monotonic time before which the lease cannot expire. */
  #earliestExpiryMs: number;

  private constructor(client: LeaseClient, timing: Timing, grant: LeaseGrantResponse, sentAtMs: number) {
    this.#client = client;
    this.#timing = timing;
    this.id = grant.ID;
    this.ttlSeconds = Number(grant.TTL);
    this.#earliestExpiryMs = sentAtMs + this.ttlSeconds * 1000;
    void this.#keepAlive();
    void this.#watchDeadline();
  }

  /** Creates a lease, and renews it until it is revoked, stopped or lost. */
  static async grant(
    client: LeaseClient,
    { ttlSeconds, id = 0n }: LeaseOptions,
    timing: Timing = realTiming,
  ): Promise<KeptLease> {
    const sentAtMs = timing.nowMs();
    const grant = await client.lease.leaseGrant({ TTL: BigInt(ttlSeconds), ID: id });
    if (grant.error !== "") throw new RpcError(Code.UNKNOWN, grant.error);
    return new KeptLease(client, timing, grant, sentAtMs);
  }

  /**
   * Aborted when the lease is revoked or stopped, has expired, or may have expired. The signal's `reason` is an Error
   * that describes the cause.
   */
  get lost(): AbortSignal {
    return this.#lostController.signal;
  }

  /**
   * Revokes the lease, which deletes the keys that are attached to it. It also succeeds if the lease has already
   * expired.
   */
  async revoke(): Promise<void> {
    this.#markLost("the lease was revoked");
    try {
      await this.#client.lease.leaseRevoke({ ID: this.id });
    } catch (error) {
      // NOT_FOUND means that the lease has already expired, which has the same effect.
      if (!(error instanceof RpcError) || error.code !== Code.NOT_FOUND) throw error;
    }
  }

  /** Stops renewing the lease and aborts `lost`. The lease and its keys remain on the server until the TTL runs out. */
  stop(): void {
    this.#markLost("the client has stopped renewing the lease");
  }

  #markLost(reason: string): void {
    if (!this.lost.aborted) this.#lostController.abort(new Error(reason));
  }

  async #watchDeadline(): Promise<void> {
    while (!this.lost.aborted) {
      const remainingMs = this.#earliestExpiryMs - this.#timing.nowMs();
      if (remainingMs <= 0) return this.#markLost("the lease has expired: no server responded to a renewal in time");
      await this.#timing.sleep(remainingMs, this.lost);
    }
  }

  async #keepAlive(): Promise<void> {
    const backoff = new Backoff(50, this.#renewalPeriodMs);
    await this.#timing.sleep(this.#renewalPeriodMs, this.lost);
    while (!this.lost.aborted) {
      try {
        await this.#client.connect();
        await this.#renewOnOneStream(() => backoff.reset());
      } catch (error) {
        if (!isTransientFailure(error)) return this.#markLost(`the lease cannot be kept alive: ${String(error)}`);
      }
      await this.#timing.sleep(backoff.next(), this.lost);
    }
  }

  get #renewalPeriodMs(): number {
    return renewalPeriodMs(this.ttlSeconds);
  }

  /** Sends renewals on one stream, one at a time, until the stream closes or a response is late. */
  async #renewOnOneStream(onRenewed: () => void): Promise<void> {
    const stream = this.#client.lease.leaseKeepAlive({ metadata: FOLLOWS_REDIRECTS });
    const cancel = (): void => stream.cancel();
    this.lost.addEventListener("abort", cancel);
    try {
      const responses = stream[Symbol.asyncIterator]();
      while (!this.lost.aborted) {
        const sentAtMs = this.#timing.nowMs();
        await stream.send({ ID: this.id });
        const response = await this.#nextResponse(responses, stream);
        if (response === undefined) return;
        if (response.TTL <= 0n) return this.#markLost("the lease has expired or was revoked");
        this.#earliestExpiryMs = sentAtMs + Number(response.TTL) * 1000;
        onRenewed();
        await this.#timing.sleep(this.#renewalPeriodMs, this.lost);
      }
    } finally {
      this.lost.removeEventListener("abort", cancel);
      stream.cancel();
    }
  }

  /**
   * Waits for the next response, and returns undefined if the stream has closed. If the response is late, it cancels
   * the stream and switches to the next endpoint.
   */
  async #nextResponse(
    responses: AsyncIterator<LeaseKeepAliveResponse>,
    stream: { cancel(): void },
  ): Promise<LeaseKeepAliveResponse | undefined> {
    const timeoutController = new AbortController();
    void this.#timing.sleep(this.#renewalPeriodMs, timeoutController.signal).then(() => {
      if (timeoutController.signal.aborted) return;
      this.#client.moveOn();
      stream.cancel();
    });
    try {
      const { done, value } = await responses.next();
      return done === true ? undefined : value;
    } finally {
      timeoutController.abort();
    }
  }
}
