import { after } from "../timers/after.ts";
import { mallocTrim, MAX_TRIMMED_BYTES } from "./malloc-trim.ts";
import { anonymousBytes } from "./anonymous-memory.ts";

const MIB = 1024 * 1024;
/**
 * The headroom is the free memory below which garbage is collected. It is this fraction of the limit, but at least
 * `MIN_HEADROOM_BYTES`, which is as much as the process can allocate in one poll interval. It never exceeds a third of
 * the limit.
 */
const HEADROOM_SHARE = 1 / 10;
const MIN_HEADROOM_BYTES = 56 * MIB;
const POLL_MS = 20;
/**
 * The poll interval while memory use is more than `MIN_HEADROOM_BYTES` below the collection threshold. The timer is
 * rough, so the poll runs on every second beat.
 */
const SLOW_POLL_MS = 120;
/** If a collection frees too little, the next one runs when this fraction of the remaining memory has been used. */
const STEP_SHARE = 1 / 4;

/**
 * Decides when the process is so close to its memory limit that it needs a full garbage collection. V8 schedules
 * collections by the size of its heap and ignores the limit. Without this class, the garbage of one large request would
 * still occupy memory during the next request.
 */
export class MemoryPressure {
  readonly #limitBytes: number;
  readonly #thresholdBytes: number;
  /** The lowest memory use since the last collection. */
  #lowestUsedBytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
    this.#thresholdBytes =
      limitBytes - Math.min(limitBytes / 3, Math.max(MIN_HEADROOM_BYTES, limitBytes * HEADROOM_SHARE));
  }

  /** Checks whether a collection should run now. */
  isDue(usedBytes: number): boolean {
    this.#lowestUsedBytes = Math.min(this.#lowestUsedBytes, usedBytes);
    // A count that includes mapped files can exceed the limit.
    const remainingBytes =
      this.#lowestUsedBytes < this.#limitBytes ? this.#limitBytes - this.#lowestUsedBytes : MIN_HEADROOM_BYTES;
    const nextCollectionBytes = this.#lowestUsedBytes + remainingBytes * STEP_SHARE;
    return usedBytes > Math.max(this.#thresholdBytes, nextCollectionBytes);
  }

  /**
   * Records what a collection has left. The next poll comes too late for that: a busy process has refilled the memory by
   * then, and each collection would start closer to the limit than the last.
   */
  onCollected(usedBytes: number): void {
    this.#lowestUsedBytes = usedBytes;
  }

  pollMs(usedBytes: number): number {
    return usedBytes < this.#thresholdBytes - MIN_HEADROOM_BYTES ? SLOW_POLL_MS : POLL_MS;
  }
}

/** Runs a major collection whenever the process nears a container's limit. Does nothing on a system without /proc. */
export function collectNearLimit(limitBytes: number, gc: NodeJS.GCFunction): void {
  const pressure = new MemoryPressure(limitBytes);
  const poll = (): void => {
    const usedBytes = anonymousBytes();
    if (usedBytes === undefined) return;
    if (pressure.isDue(usedBytes)) {
      // Only this flavor returns the heap's empty pages to the kernel at once.
      gc({ type: "major", execution: "sync", flavor: "last-resort" });
      if (limitBytes <= MAX_TRIMMED_BYTES) mallocTrim();
      pressure.onCollected(anonymousBytes() ?? usedBytes);
    }
    after(pressure.pollMs(usedBytes), poll, { keepsAlive: false, isRough: true });
  };
  poll();
}
