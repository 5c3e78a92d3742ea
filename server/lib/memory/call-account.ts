import type { CallUsage } from "../base/call-usage.ts";
import { DomainError } from "../base/domain-error.ts";
import { HEAP_FACTOR, SMALL_BYTES, TINY_BYTES } from "./client-limits.ts";
import type { ClientMemory } from "./client-memory.ts";
import type { ConnectionAccount } from "./connection-account.ts";
import { Reservation } from "./reservation.ts";
import type { IncomingRequest, OutgoingStream } from "./transport.ts";
import type { Upload } from "./uploads.ts";

/** An RPC method. All calls of a method pass the same object. */
interface Method {
  readonly service: string;
  readonly name: string;
}

/** These services reserve their responses before they build them. */
const RESERVING_SERVICES: ReadonlySet<string> = new Set(["etcdserverpb.KV", "etcdserverpb.Lease"]);

/**
 * The expected size of each method's next response, which the other services know only once it is encoded. It rises to
 * that of a large response at once, and falls by this factor with each smaller one.
 */
const expectedResponses = new WeakMap<Method, number>();
const EXPECTATION_DECAY = 3 / 4;

/** If such a call timed out while its response waited for memory, its client would hold a lock without knowing it. */
const LOCK_GRANTING_METHODS: ReadonlySet<string> = new Set(["Lock", "Campaign"]);

/**
 * The memory of one call. The transport closes the account when the call finishes.
 *
 * A call reserves its request or its watch events first, and its response second. It never waits for the former while
 * it holds the latter, so the shares cannot deadlock.
 */
export class CallAccount {
  readonly connection: ConnectionAccount;
  /** How many copies of a response the transport holds at a time. The methods for responses reserve them all. */
  readonly copies: number;
  chargedBytes = 0;
  output: OutgoingStream | undefined;
  /** Receives the call's waits, for memory and for anything else. */
  usage: CallUsage | undefined;
  /** The request that has, or waits for, a part of the share for requests. */
  input: IncomingRequest | undefined;
  readonly #memory: ClientMemory;
  #standingBytes = 0;
  #promisedBytes = 0;
  #upload: Upload | undefined;
  #request: Reservation | undefined;
  #events: Reservation | undefined;
  #response: Reservation | undefined;
  #isClosed = false;
  #isHandlerRunning = false;

  constructor(memory: ClientMemory, connection: ConnectionAccount, copies = 1) {
    this.#memory = memory;
    this.copies = copies;
    this.connection = connection;
  }

  /** Whether the call has finished or its connection was closed. If so, the service should build no response. */
  get isClosed(): boolean {
    return this.#isClosed || this.connection.isClosed;
  }

  get request(): Reservation {
    return (this.#request ??= new Reservation(this, this.connection.requests));
  }

  /** The watch events that wait for this call's client. */
  get events(): Reservation {
    return (this.#events ??= new Reservation(this, this.connection.events));
  }

  get response(): Reservation {
    return (this.#response ??= new Reservation(this, this.connection.responses));
  }

  /** Whether the response of any call waits for memory. */
  get areResponsesWaiting(): boolean {
    return this.#memory.responses.isContended;
  }

  get isUploadWaiting(): boolean {
    return this.#upload !== undefined && this.request.isWaiting;
  }

  /** Counts input that is already allocated. A negative number releases it. */
  charge(bytes: number): void {
    this.#setInput(this.chargedBytes + bytes, this.#promisedBytes);
  }

  /** Counts the call as at least this much input, because its client may send that much without a reservation. */
  promise(bytes: number): void {
    this.#setInput(this.chargedBytes, bytes);
  }

  /** Like `charge`, for memory that stays while the client is idle, such as a watcher's. */
  chargeStanding(bytes: number): void {
    if (this.#isClosed) return;
    this.#standingBytes += HEAP_FACTOR * bytes;
    this.connection.chargeStanding(HEAP_FACTOR * bytes);
  }

  /** Reserves memory for a request that has begun to arrive. Returns false if it must wait for `onAdmitted`. */
  beginUpload(bytes: number, input: IncomingRequest): boolean {
    if (bytes <= TINY_BYTES || this.isClosed || this.input) return true;
    this.input = input;
    this.#upload = this.#memory.uploads.begin(this, bytes, input);
    return !this.isUploadWaiting;
  }

  /** Reserves what a complete request takes once it is decompressed or decoded. Returns a promise if it must wait. */
  reserveRequest(bytes: number, input: IncomingRequest): Promise<void> | undefined {
    this.#endUpload();
    const missingBytes = bytes - (this.#request?.bytes ?? 0);
    if (missingBytes <= TINY_BYTES) return undefined;
    this.input = input;
    return this.request.grow(missingBytes);
  }

  /** Lets other calls have this one's turn. Call it before a long wait. What the call has received stays charged. */
  releaseShares(): void {
    this.#endUpload();
    this.#request?.set(0);
    this.#response?.set(0);
  }

  /** Adds to the memory for the response, unless that would have to wait or fail. */
  tryReserveResponse(bytes: number): boolean {
    const { response, copies } = this;
    return response.bytes + bytes * copies <= this.#memory.limits.maxResponseBytes && response.tryGrow(bytes * copies);
  }

  /** Replaces the memory for the response with that of a message which is already built. */
  holdResponse(bytes: number): void {
    this.response.set(bytes * this.copies);
  }

  /**
   * Adds to the memory for the response, and returns a promise if that must wait. The promise rejects if the response
   * is too large.
   */
  reserveResponse(bytes: number): Promise<void> | undefined {
    const { response, copies, connection } = this;
    const totalBytes = response.bytes + bytes * copies;
    if (totalBytes <= this.#memory.limits.maxResponseBytes) return response.grow(bytes * copies);
    const limitWait = this.#memory.waitForHigherLimit(connection, totalBytes);
    return limitWait.then(() => (this.isClosed ? undefined : this.reserveResponse(bytes)));
  }

  /** Reserves memory before a unary response is encoded, unless its service has done so. */
  reserveForEncoding(method: Method): Promise<void> | undefined {
    const bytes = expectedResponses.get(method);
    return bytes === undefined || LOCK_GRANTING_METHODS.has(method.name) || RESERVING_SERVICES.has(method.service)
      ? undefined
      : this.response.grow(this.#withConversions(bytes));
  }

  /** Shrinks the reservation of a unary response of `bytes` to what stays in memory until it is sent. */
  onEncoded(method: Method, bytes: number): void {
    const lastBytes = expectedResponses.get(method) ?? 0;
    const expectedBytes = Math.max(bytes, lastBytes * EXPECTATION_DECAY);
    if (expectedBytes > SMALL_BYTES) expectedResponses.set(method, expectedBytes);
    else if (lastBytes > 0) expectedResponses.delete(method);
    if (this.#withConversions(bytes) > TINY_BYTES || this.#response) this.response.set(this.#withConversions(bytes));
  }

  /** Runs a handler between `beginHandling` and `endHandling`. That allocates one more promise than the two calls. */
  async runHandler<T>(handle: () => T | Promise<T>): Promise<T> {
    this.beginHandling();
    try {
      return await handle();
    } finally {
      this.endHandling();
    }
  }

  /** Records that the handler starts. Throws if the call has finished, or its host has abandoned too many requests. */
  beginHandling(): void {
    if (this.isClosed) throw new DomainError("canceled");
    if (this.#memory.abandoned.isOverLimit(this.connection.link.host)) throw new DomainError("too-many-requests");
    this.#isHandlerRunning = true;
  }

  /** Records that the handler has returned or thrown, so that it does not hold the request in memory anymore. */
  endHandling(): void {
    if (this.#isClosed) this.#countAbandoned(-1);
    this.#isHandlerRunning = false;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#endUpload();
    this.#isClosed = true;
    this.connection.charge(0 - this.chargedBytes);
    this.connection.chargeStanding(0 - this.#standingBytes);
    this.#countAbandoned(1);
    this.#request?.close();
    this.#events?.close();
    this.#response?.close();
  }

  /** An encoded response stays in memory until the transport has made its copies from it. */
  #withConversions(bytes: number): number {
    return this.copies === 1 ? bytes : bytes * (this.copies + 1);
  }

  #setInput(chargedBytes: number, promisedBytes: number): void {
    if (this.#isClosed) return;
    const change = Math.max(chargedBytes, promisedBytes) - Math.max(this.chargedBytes, this.#promisedBytes);
    this.chargedBytes = chargedBytes;
    this.#promisedBytes = promisedBytes;
    this.connection.charge(change);
  }

  #endUpload(): void {
    if (this.#upload) this.#memory.uploads.end(this.#upload);
    this.#upload = undefined;
  }

  #countAbandoned(sign: number): void {
    if (!this.#isHandlerRunning) return;
    this.#memory.abandoned.add(this.connection.link.host, sign * (this.chargedBytes + this.#standingBytes));
  }
}
