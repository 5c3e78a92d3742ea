import type { Index } from "../../lib/base/ids.ts";
import { assert, must } from "../../lib/base/assert.ts";

const INITIAL_CAPACITY = 8;

/**
 * Tracks the unacknowledged append messages to one follower, each with the index of its last entry and its payload
 * size. It limits how much data can be in flight to a slow follower.
 */
export class Inflights {
  readonly #maxMessages: number;
  readonly #maxBytes: number;
  #indexes: Index[] = [];
  #sizes: number[] = [];
  #start = 0;
  #count = 0;
  #bytes = 0;

  /** The byte limit is soft: the message that crosses it is still sent. */
  constructor(maxMessages: number, maxBytes: number) {
    this.#maxMessages = maxMessages;
    this.#maxBytes = maxBytes;
  }

  /** Messages in flight. */
  get count(): number {
    return this.#count;
  }

  /** Payload bytes in flight. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the window is full, so that further entries must wait for an acknowledgment. */
  get isFull(): boolean {
    return this.#count >= this.#maxMessages || this.#bytes >= this.#maxBytes;
  }

  /** Records a sent message. Indexes must not decrease. */
  add(index: Index, bytes: number): void {
    assert(!this.isFull, "no append is sent into a full window");
    if (this.#count === this.#indexes.length) this.#grow();
    const slot = (this.#start + this.#count) % this.#indexes.length;
    this.#indexes[slot] = index;
    this.#sizes[slot] = bytes;
    this.#count++;
    this.#bytes += bytes;
  }

  /** Frees every message whose last entry is at or below the acknowledged index. */
  freeUpTo(index: Index): void {
    while (this.#count > 0 && must(this.#indexes[this.#start]) <= index) {
      this.#bytes -= must(this.#sizes[this.#start]);
      this.#start = (this.#start + 1) % this.#indexes.length;
      this.#count--;
    }
  }

  /** Frees all messages. */
  reset(): void {
    this.#start = 0;
    this.#count = 0;
    this.#bytes = 0;
  }

  /**
   * Doubles the ring buffer and moves its contents to the front. The buffer grows on demand, because the message limit
   * may be far above actual use.
   */
  #grow(): void {
    const capacity = Math.max(INITIAL_CAPACITY, this.#indexes.length * 2);
    const unroll = (ring: readonly number[]) =>
      Array.from({ length: capacity }, (_, i) => (i < this.#count ? must(ring[(this.#start + i) % ring.length]) : 0));
    this.#indexes = unroll(this.#indexes);
    this.#sizes = unroll(this.#sizes);
    this.#start = 0;
  }
}
