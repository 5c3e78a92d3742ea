import { getHeapStatistics } from "node:v8";
import { mallocTrim, MAX_TRIMMED_BYTES } from "./malloc-trim.ts";
import { anonymousBytes } from "./anonymous-memory.ts";
import { tryStartCollection } from "./major-collection.ts";

/** A process counts as quiet while its event loop works for less than this share of the time. */
const MAX_UTILIZATION = 1 / 2;
/** A release is due when the memory has grown by both amounts since the last one. */
const MIN_GROWTH_BYTES = 24 * 1024 * 1024;
const MIN_GROWTH_SHARE = 1 / 4;
/** A collection slows requests for a moment, and more frequent ones would determine the p99. */
const MIN_INTERVAL_MS = 15_000;
/** Memory also becomes garbage without any growth, for example when clients leave. */
const MAX_INTERVAL_MS = 240_000;

/** What a `MemoryRelease` needs from the process. */
export interface ReleaseHost {
  readonly usedBytes: () => number;
  /** The part of the used memory that is V8's heap, or buffers. */
  readonly v8Bytes: () => number;
  /** Starts a major collection that runs beside the requests. Returns false if V8 cannot do that. */
  readonly startCollection: () => boolean;
  /** Returns freed memory to the kernel. */
  readonly trim: () => void;
}

/**
 * Gives the memory of a quiet process back to the kernel. V8 would keep 64 MiB of dead buffers, and collects nothing
 * while the process is idle. glibc would then keep the freed blocks.
 */
export class MemoryRelease {
  readonly #host: ReleaseHost;
  #state: "waiting" | "collecting" | "collected" = "waiting";
  #lastMs = 0;
  /** The memory after the last release, or the least since then. */
  #lowestBytes = Infinity;

  constructor(host: ReleaseHost) {
    this.#host = host;
  }

  /** Call it every few seconds, with the event loop's utilization since the last call. */
  poll(nowMs: number, utilization: number): void {
    const { usedBytes, v8Bytes, startCollection: start, trim } = this.#host;
    const bytes = usedBytes();
    this.#lowestBytes = Math.min(this.#lowestBytes, bytes);
    if (utilization >= MAX_UTILIZATION) return;
    // V8 frees the buffers in the background after the collection, so the trim waits for a later poll.
    if (this.#state === "collected") {
      if (bytes - v8Bytes() <= MAX_TRIMMED_BYTES) trim();
      [this.#state, this.#lowestBytes] = ["waiting", usedBytes()];
    } else if (this.#isDue(nowMs, bytes)) {
      [this.#state, this.#lastMs] = [start() ? "collecting" : "collected", nowMs];
    }
  }

  /** Call it after each major collection. */
  onCollected(): void {
    if (this.#state === "collecting") this.#state = "collected";
  }

  #isDue(nowMs: number, bytes: number): boolean {
    const hasGrown = bytes - this.#lowestBytes >= Math.max(MIN_GROWTH_BYTES, this.#lowestBytes * MIN_GROWTH_SHARE);
    return nowMs - this.#lastMs >= (hasGrown ? MIN_INTERVAL_MS : MAX_INTERVAL_MS);
  }
}

/** Returns the `MemoryRelease` of this process. Without /proc and glibc, it only collects at the longest interval. */
export function processMemoryRelease(): MemoryRelease {
  return new MemoryRelease({
    usedBytes: () => anonymousBytes() ?? 0,
    v8Bytes: () => {
      const { total_physical_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
      return heapBytes + bufferBytes;
    },
    startCollection: tryStartCollection,
    trim: mallocTrim,
  });
}
