import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { ArchiveStore } from "./archive-store.ts";
import { segmentKey, type SegmentSpan, type StoredSegment, type Timeline } from "./segment-name.ts";
import { putSegment } from "./segment-store.ts";

/** How much may wait for the store, before compression. */
const QUEUE_BYTES_MAX = 64 * 2 ** 20;
const RETRY_MS = 2000;

/** A segment on its way to the store. */
export interface PendingSegment {
  readonly span: SegmentSpan;
  readonly rawBytes: number;
  readonly bytes: Promise<Uint8Array>;
}

/** Uploads segments in order, and retries each one until it is stored. */
export class Uploader {
  readonly #store: ArchiveStore;
  readonly #timeline: Timeline;
  readonly #onStored: (segment: StoredSegment) => void;
  #queue: Promise<void> = Promise.resolve();
  #segments = 0;
  #bytes = 0;

  constructor(store: ArchiveStore, timeline: Timeline, onStored: (segment: StoredSegment) => void) {
    this.#store = store;
    this.#timeline = timeline;
    this.#onStored = onStored;
  }

  get isFull(): boolean {
    return this.#bytes >= QUEUE_BYTES_MAX;
  }

  get isEmpty(): boolean {
    return this.#segments === 0;
  }

  add({ span, rawBytes, bytes }: PendingSegment): void {
    this.#segments++;
    this.#bytes += rawBytes;
    this.#queue = this.#queue.then(async () => {
      this.#onStored(await this.#upload(span, await bytes));
      this.#segments--;
      this.#bytes -= rawBytes;
    });
  }

  /** Resolves when everything that was added is stored. */
  drained(): Promise<void> {
    return this.#queue;
  }

  /** Each attempt has its own name, because an attempt that seemed to fail may have stored its object. */
  async #upload(span: SegmentSpan, bytes: Uint8Array): Promise<StoredSegment> {
    for (;;) {
      const key = segmentKey(this.#timeline, span, randomBytes(4).toString("hex"));
      const size = await this.#store.attempt("upload", (store) => putSegment(store, key, bytes));
      if (size !== undefined) return { ...span, key, size };
      await sleep(RETRY_MS);
    }
  }
}
