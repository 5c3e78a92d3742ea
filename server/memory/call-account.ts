import { assert } from "../base/assert.ts";
import { DomainError } from "../base/domain-error.ts";
import type { CallMemory } from "./call-memory.ts";
import type { ClientMemory, WaitingCall } from "./client-memory.ts";
import type { ConnectionAccount } from "./connection-account.ts";
import { HEAP_FACTOR, SMALL_RESPONSE_BYTES, TINY_REQUEST_BYTES } from "./limits.ts";
import { type IncomingRequest, RequestReservation } from "./request-reservation.ts";

/** An RPC method. All calls of a method pass the same object. */
interface Method {
  readonly service: string;
  readonly name: string;
}

/**
 * The largest response of each method so far, if it was not a small one. It serves as the estimate for the method's
 * next response, because the size of a response is known only after encoding.
 */
const largestResponses = new WeakMap<Method, number>();

/**
 * The methods whose responses never wait for memory. If such a call timed out during the wait, its client would hold a
 * lock without knowing it.
 */
const LOCK_GRANTING_METHODS: ReadonlySet<string> = new Set(["Lock", "Campaign"]);

/**
 * Tracks the memory of one call, and adds it to the account of the call's connection. The transport closes this account
 * when the call finishes.
 *
 * There are two totals. Charged bytes are already allocated, and count against the limits on client memory. Reserved
 * bytes are set aside for a response that has not reached the transport yet, and count against the budget for
 * responses. A call waits if that budget has no space for its response.
 */
export class CallAccount implements CallMemory {
  readonly #clientMemory: ClientMemory;
  readonly #connection: ConnectionAccount;
  #chargedBytes = 0;
  /** The part of the charged bytes that is released when the response is encoded. */
  #unencodedBytes = 0;
  /** The part of the charged bytes that a stream has queued for later responses. */
  #backlogBytes = 0;
  #standingBytes = 0;
  #reservedBytes = 0;
  /** The reservations for the request as it was sent, and for what it grows to when it is decompressed and decoded. */
  #request: RequestReservation | undefined;
  #expansion: RequestReservation | undefined;
  #waiter: WaitingCall | undefined;
  #isClosed = false;
  #isHandlerRunning = false;
  /** The bytes that were still charged when the call finished, if its handler was still running at that time. */
  #abandonedBytes = 0;

  constructor(memory: ClientMemory, connection: ConnectionAccount) {
    this.#clientMemory = memory;
    this.#connection = connection;
  }

  get isClosed(): boolean {
    return this.#isClosed || this.#connection.isClosed;
  }

  get chargedBytes(): number {
    return this.#chargedBytes;
  }

  get reservedBytes(): number {
    return this.#reservedBytes;
  }

  get isWaitingForRequest(): boolean {
    return this.#request?.state === "waiting";
  }

  charge(bytes: number): void {
    if (this.#isClosed) return;
    this.#chargedBytes += bytes;
    this.#connection.add(bytes, 0);
  }

  chargeStanding(bytes: number): void {
    if (this.#isClosed) return;
    const countedBytes = HEAP_FACTOR * bytes;
    this.#chargedBytes += countedBytes;
    this.#standingBytes += countedBytes;
    this.#connection.add(countedBytes, 0, countedBytes);
  }

  /** Reserves memory for a request that has begun to arrive. Returns false if it must wait for `onAdmitted`. */
  reserveRequest(bytes: number, request: IncomingRequest): boolean {
    if (bytes <= TINY_REQUEST_BYTES || this.isClosed || this.#request) return true;
    this.#request = new RequestReservation(this.#connection, this, request, bytes);
    this.#clientMemory.requests.add(this.#request);
    return this.#request.state === "held";
  }

  /** Counts a request that has arrived in full, even if it was not admitted. */
  holdRequest(bytes: number, request: IncomingRequest): void {
    if ((bytes <= TINY_REQUEST_BYTES && !this.#request) || this.#isClosed) return;
    this.#request ??= new RequestReservation(this.#connection, this, request, bytes);
    this.#clientMemory.requests.hold(this.#request);
  }

  /**
   * Like `reserveRequest`, for the bytes by which a complete request is about to grow. They have their own budget,
   * because requests that held one part of a budget and waited for another could deadlock. A request that could not wait
   * for its own budget waits here, so that hundreds do not run at once and time out.
   */
  reserveExpansion(growthBytes: number, request: IncomingRequest): boolean {
    const bytes = growthBytes + (this.#request?.isUnblocked === true && !this.#expansion ? this.#request.bytes : 0);
    if (bytes <= TINY_REQUEST_BYTES || this.#isClosed) return true;
    const { expansions } = this.#clientMemory;
    const earlier = this.#expansion;
    this.#expansion = new RequestReservation(this.#connection, this, request, bytes + (earlier?.bytes ?? 0));
    if (earlier) {
      expansions.release(earlier);
      expansions.hold(this.#expansion);
    } else expansions.add(this.#expansion);
    return this.#expansion.state === "held";
  }

  releaseRequest(): void {
    if (this.#request) this.#clientMemory.requests.release(this.#request);
    if (this.#expansion) this.#clientMemory.expansions.release(this.#expansion);
  }

  chargeUntilEncoded(bytes: number): void {
    const countedBytes = Math.min(bytes, this.#clientMemory.maxBytesCountedPerResponse - this.#unencodedBytes);
    this.#unencodedBytes += countedBytes;
    this.charge(countedBytes);
  }

  setBacklog(bytes: number): void {
    const deltaBytes = Math.min(bytes, Math.floor(this.#clientMemory.maxTransitBytes / 2)) - this.#backlogBytes;
    this.#backlogBytes += deltaBytes;
    this.charge(deltaBytes);
  }

  hasBudget(bytes: number): boolean {
    return !this.isClosed && this.#clientMemory.hasBudget(this.#connection, bytes);
  }

  waitForBudget(bytes: number): Promise<void> {
    assert(!this.#waiter, "a call builds one response at a time");
    if (this.#isClosed) return Promise.resolve();
    this.reserve(0);
    return new Promise((resolve) => {
      const admit = (): void => {
        this.#waiter = undefined;
        this.reserve(bytes);
        resolve();
      };
      this.#waiter = { host: this.#connection.link.host, connection: this.#connection, bytes, admit };
      this.#clientMemory.enqueue(this.#waiter);
    });
  }

  reserve(bytes: number): void {
    if (this.#isClosed) return;
    const countedBytes =
      bytes <= SMALL_RESPONSE_BYTES ? bytes : Math.min(bytes, this.#clientMemory.maxBytesCountedPerResponse);
    this.#connection.add(0, countedBytes - this.#reservedBytes);
    this.#reservedBytes = countedBytes;
  }

  /**
   * Reserves memory before a unary call's handler runs, and returns a promise if the call must wait for the memory.
   * Only Range and Txn reserve at this point, because they encode their own responses. They reserve enough for a small
   * response. A large read additionally waits in `ResponseBudget`.
   */
  reserveForHandler(method: Method): Promise<void> | undefined {
    return method.name === "Range" || method.name === "Txn"
      ? this.#reserveOrWaitForBudget(SMALL_RESPONSE_BYTES)
      : undefined;
  }

  /**
   * Runs a handler between `beginHandling` and `endHandling`. This allocates one more promise than calling the two
   * directly.
   */
  async runHandler<T>(handle: () => T | Promise<T>): Promise<T> {
    this.beginHandling();
    try {
      return await handle();
    } finally {
      this.endHandling();
    }
  }

  /**
   * Records that the handler starts. Throws if the call has finished, or if the client's host has abandoned too many
   * requests by canceling them while their handlers were running.
   */
  beginHandling(): void {
    if (this.isClosed) throw new DomainError("canceled");
    if (this.#clientMemory.abandoned.isOverLimit(this.#connection.link.host))
      throw new DomainError("too-many-requests");
    this.#isHandlerRunning = true;
  }

  /** Records that the handler has returned or thrown, so that it does not hold the request in memory anymore. */
  endHandling(): void {
    this.#isHandlerRunning = false;
    if (this.#abandonedBytes > 0) this.#clientMemory.abandoned.add(this.#connection.link.host, -this.#abandonedBytes);
    this.#abandonedBytes = 0;
  }

  /**
   * Reserves memory before a call encodes a response that may be large, and returns a promise if the call must wait for
   * the memory. Does nothing for the KV service, for methods that grant a lock, and for methods that have only had
   * small responses.
   */
  reserveForEncoding(method: Method): Promise<void> | undefined {
    const bytes = largestResponses.get(method);
    return bytes === undefined || LOCK_GRANTING_METHODS.has(method.name) || method.service === "etcdserverpb.KV"
      ? undefined
      : this.#reserveOrWaitForBudget(bytes);
  }

  /**
   * Releases the memory that was charged and reserved for a unary response, and records the size of a large response.
   * From here on, the transport accounts for the encoded bytes.
   */
  onEncoded(method: Method, bytes: number): void {
    if (bytes > SMALL_RESPONSE_BYTES) largestResponses.set(method, Math.max(bytes, largestResponses.get(method) ?? 0));
    if (this.#unencodedBytes > 0) this.charge(-this.#unencodedBytes);
    this.#unencodedBytes = 0;
    this.reserve(0);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // `0 - x` avoids the negative zero that `-x` can produce. A negative zero would turn all the sums into floats,
    // which V8 allocates on the heap.
    this.#connection.add(0 - this.#chargedBytes, 0 - this.#reservedBytes, 0 - this.#standingBytes);
    this.releaseRequest();
    if (this.#isHandlerRunning) {
      this.#abandonedBytes = this.#chargedBytes;
      this.#clientMemory.abandoned.add(this.#connection.link.host, this.#abandonedBytes);
    }
    if (!this.#waiter) return;
    this.#clientMemory.waiting.delete(this.#waiter);
    this.#waiter.admit();
  }

  #reserveOrWaitForBudget(bytes: number): Promise<void> | undefined {
    if (!this.hasBudget(bytes)) return this.waitForBudget(bytes);
    this.reserve(bytes);
    return undefined;
  }
}
