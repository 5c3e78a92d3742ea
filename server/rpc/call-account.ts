import { assert } from "../base/assert.ts";
import type { CallMemory } from "../base/call-memory.ts";
import { DomainError } from "../base/domain-error.ts";
import { outlineOf } from "../proto/message-walk.ts";
import { LEAST_SHARE_BYTES, type ClientMemory, type RoomWaiter } from "./client-memory.ts";
import type { ConnectionAccount } from "./connection-account.ts";
import type { BoundMethod } from "./service.ts";

/** What an open call takes besides its headers and messages, roughly. */
export const UNARY_CALL_BYTES = 4 * 1024;
export const STREAM_BYTES = 12 * 1024;

/** What a request is counted as: a few bytes on the wire may be many objects. */
export function requestBytes({ input }: BoundMethod, wire: Uint8Array): number {
  return outlineOf(input, wire).decodedBytes;
}

/** The size of an answer is known only once it is encoded, so the largest one that its method has given stands in for it. */
const largestAnswers = new WeakMap<BoundMethod, number>();

/** Whoever has got a lock has to hear of it at once: nothing takes it back if the call times out now. */
const GRANTS: ReadonlySet<string> = new Set(["Lock", "Campaign"]);

/** One call's part of its connection's account. The transport closes it. */
export class CallAccount implements CallMemory {
  readonly #memory: ClientMemory;
  readonly #connection: ConnectionAccount;
  #keptBytes = 0;
  #owedBytes = 0;
  #heldBytes = 0;
  #reservedBytes = 0;
  #waiter: RoomWaiter | undefined;
  #isClosed = false;
  #isHandled = false;
  #abandonedBytes = 0;

  constructor(memory: ClientMemory, connection: ConnectionAccount) {
    this.#memory = memory;
    this.#connection = connection;
  }

  get isClosed(): boolean {
    return this.#isClosed || this.#connection.isClosed;
  }

  keep(bytes: number): void {
    if (this.#isClosed) return;
    this.#keptBytes += bytes;
    this.#connection.add(bytes, 0);
  }

  owe(bytes: number): void {
    const counted = Math.min(bytes, this.#memory.maxCountedBytes - this.#owedBytes);
    this.#owedBytes += counted;
    this.keep(counted);
  }

  hold(bytes: number): void {
    const more = Math.min(bytes, this.#memory.limits.maxBytes / 2) - this.#heldBytes;
    this.#heldBytes += more;
    this.keep(more);
  }

  hasRoom(bytes: number): boolean {
    return !this.isClosed && this.#memory.hasRoom(this.#connection, bytes);
  }

  waitForRoom(bytes: number): Promise<void> {
    assert(!this.#waiter, "a call makes one answer at a time");
    if (this.#isClosed) return Promise.resolve();
    this.reserve(0);
    return new Promise((resolve) => {
      const admit = (): void => {
        this.#waiter = undefined;
        this.reserve(bytes);
        resolve();
      };
      this.#waiter = { host: this.#connection.link.host, connection: this.#connection, bytes, admit };
      this.#memory.enqueue(this.#waiter);
    });
  }

  reserve(bytes: number): void {
    if (this.#isClosed) return;
    const counted = bytes <= LEAST_SHARE_BYTES ? bytes : Math.min(bytes, this.#memory.maxCountedBytes);
    this.#connection.add(0, counted - this.#reservedBytes);
    this.#reservedBytes = counted;
  }

  /**
   * What a unary call waits for before it is handled. Reads of keys make and encode their answers themselves, so they need
   * room for a small one first; large ones wait in `replica/answer-room`.
   */
  roomToHandle(method: BoundMethod): Promise<void> | undefined {
    return method.name === "Range" || method.name === "Txn" ? this.#take(LEAST_SHARE_BYTES) : undefined;
  }

  /** Runs a handler between `beginHandling` and `endHandling`, for those who can afford a promise more. */
  async handling<T>(handle: () => T | Promise<T>): Promise<T> {
    this.beginHandling();
    try {
      return await handle();
    } finally {
      this.endHandling();
    }
  }

  /** The handler begins. Throws if the call is over, or its host has left too much work behind. */
  beginHandling(): void {
    if (this.isClosed) throw new DomainError("canceled");
    if (this.#memory.abandoned.isTooMuchOf(this.#connection.link.host)) throw new DomainError("too-many-requests");
    this.#isHandled = true;
  }

  /** It has answered or failed, and holds the request no more. */
  endHandling(): void {
    this.#isHandled = false;
    if (this.#abandonedBytes > 0) this.#memory.abandoned.add(this.#connection.link.host, -this.#abandonedBytes);
    this.#abandonedBytes = 0;
  }

  /** Calls of the other services wait before their answers are encoded, if those may be large. */
  roomToEncode(method: BoundMethod): Promise<void> | undefined {
    const bytes = largestAnswers.get(method);
    return bytes === undefined || GRANTS.has(method.name) || method.service === "etcdserverpb.KV"
      ? undefined
      : this.#take(bytes);
  }

  /** The answer of a unary call has been encoded; the transport counts it from now on. */
  onEncoded(method: BoundMethod, bytes: number): void {
    if (bytes > LEAST_SHARE_BYTES) largestAnswers.set(method, Math.max(bytes, largestAnswers.get(method) ?? 0));
    if (this.#owedBytes > 0) this.keep(-this.#owedBytes);
    this.#owedBytes = 0;
    this.reserve(0);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // Not `-bytes`: a negative zero would turn all the sums into floats, which V8 allocates.
    this.#connection.add(0 - this.#keptBytes, 0 - this.#reservedBytes);
    if (this.#isHandled) {
      this.#abandonedBytes = this.#keptBytes;
      this.#memory.abandoned.add(this.#connection.link.host, this.#abandonedBytes);
    }
    if (!this.#waiter) return;
    this.#memory.waiting.delete(this.#waiter);
    this.#waiter.admit();
  }

  #take(bytes: number): Promise<void> | undefined {
    if (!this.hasRoom(bytes)) return this.waitForRoom(bytes);
    this.reserve(bytes);
    return undefined;
  }
}
