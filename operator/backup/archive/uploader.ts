import { setTimeout as sleep } from "node:timers/promises";
import type { StoredObject } from "../store/object-store.ts";
import type { ArchiveStore } from "./archive-store.ts";
import {
  randomWriter,
  segmentKey,
  UNTIMED_FILE_CONTENT,
  untimedKey,
  type SegmentSpan,
  type StoredSegment,
  type StoredUntimedSpan,
  type Timeline,
  type TimeSpan,
} from "./segment-name.ts";
import { putSegment } from "./segment-store.ts";

/** The amount of queued data, measured before compression, at which the queue counts as full. */
const MAX_QUEUE_BYTES = 64 * 2 ** 20;
/** The amount that each queued segment counts in addition to its changes, for its header and its place in the queue. */
const SEGMENT_OVERHEAD_BYTES = 1024;
const RETRY_MS = 2000;

/** A segment that is waiting for upload. */
export interface PendingSegment {
  readonly span: SegmentSpan;
  /** The size of the segment's changes before compression. */
  readonly rawBytes: number;
  readonly bytes: Promise<Uint8Array>;
}

/** Uploads the archive's segments (files of recorded changes) in order, and retries each upload until it succeeds. */
export class Uploader {
  readonly #store: ArchiveStore;
  readonly #timeline: Timeline;
  readonly #onStored: (file: StoredSegment | StoredUntimedSpan) => void;
  #queue: Promise<void> = Promise.resolve();
  #queuedSegments = 0;
  #queuedBytes = 0;

  constructor(store: ArchiveStore, timeline: Timeline, onStored: (file: StoredSegment | StoredUntimedSpan) => void) {
    this.#store = store;
    this.#timeline = timeline;
    this.#onStored = onStored;
  }

  get isFull(): boolean {
    return this.#queuedBytes >= MAX_QUEUE_BYTES;
  }

  get isEmpty(): boolean {
    return this.#queuedSegments === 0;
  }

  add({ span, rawBytes, bytes }: PendingSegment): void {
    const queuedBytes = rawBytes + SEGMENT_OVERHEAD_BYTES;
    this.#queuedSegments++;
    this.#queuedBytes += queuedBytes;
    // A small buffer is a slice of Node's pool, and would keep 64 KiB in memory for as long as the store is down.
    const ownBytes = bytes.then((encoded) =>
      encoded.length < encoded.buffer.byteLength ? new Uint8Array(encoded) : encoded,
    );
    this.#queue = this.#queue.then(async () => {
      const stored = await this.#upload(
        (uniqueSuffix) => segmentKey(this.#timeline, span, uniqueSuffix),
        await ownBytes,
      );
      this.#onStored({ ...span, ...stored });
      this.#queuedSegments--;
      this.#queuedBytes -= queuedBytes;
    });
  }

  /**
   * Queues the file that records an untimed span. The file is stored before any later segment, so the status never
   * reports a restorable range that includes the span without also reporting the span.
   */
  addUntimed(span: TimeSpan): void {
    this.#queue = this.#queue.then(async () => {
      const { key } = await this.#upload(
        (uniqueSuffix) => untimedKey(this.#timeline, span, uniqueSuffix),
        UNTIMED_FILE_CONTENT,
      );
      this.#onStored({ ...span, key });
    });
  }

  /** Resolves when all queued files are stored. */
  drained(): Promise<void> {
    return this.#queue;
  }

  /**
   * Uploads a file, and retries until it is stored. Each attempt uses a new key, because an attempt that seemed to fail
   * may have stored its object.
   */
  async #upload(makeKey: (uniqueSuffix: string) => string, bytes: Uint8Array): Promise<StoredObject> {
    for (;;) {
      const key = makeKey(randomWriter());
      const size = await this.#store.attempt("upload", (store) => putSegment(store, key, bytes));
      if (size !== undefined) return { key, size };
      await sleep(RETRY_MS);
    }
  }
}
