import { payloadSize } from "../../../lib/proto/payload-size.ts";
import type { Index } from "../../../lib/base/ids.ts";
import type { AppliedIndex } from "../applied-index.ts";
import type { AppliedPosition } from "../../../storage/backend/write-buffer.ts";
import type { Log } from "../../../lib/ports/log.ts";
import type { Entry } from "../../../lib/proto/raft-message.ts";

/**
 * The limit on the size of the log since the last snapshot. A restart reads that part of the log and keeps it in
 * memory.
 */
const MAX_BYTES_SINCE_SNAPSHOT = 32 * 1024 * 1024;

export interface LocalSnapshotterOptions {
  readonly applied: AppliedIndex;
  /** Flushes the applied entries to the store, and resolves with the position that the store has reached. */
  readonly flush: () => Promise<AppliedPosition>;
  /** Returns the position of the last flush, if there was one. */
  readonly flushed: () => AppliedPosition | undefined;
  readonly log: () => Pick<Log, "compact" | "trim">;
  /** The index at which the log begins. */
  readonly snapshotIndex: Index;
  /** The number of applied entries between two snapshots. */
  readonly snapshotCount: number;
  /** The limit on the total size of the entries between two snapshots. */
  readonly logBytes: number;
  /** The size of the entries between two trims, and of those that a trim keeps. */
  readonly logTrimBytes: number;
  readonly onFailure: (error: unknown) => void;
}

/**
 * Triggers compaction of the Raft log. After a set number of applied entries or bytes, it takes a local snapshot. That
 * means flushing the store, and then notifying the log of the index up to which entries may be dropped. Between
 * two snapshots, it trims the log of the entries that every member has.
 */
export class LocalSnapshotter {
  readonly #options: LocalSnapshotterOptions;
  #lastIndex: Index;
  #isRunning = false;
  #isForced = false;
  #bytesSinceSnapshot = 0;
  #bytesSinceTrim = 0;

  constructor(options: LocalSnapshotterOptions) {
    this.#options = options;
    this.#lastIndex = options.snapshotIndex;
  }

  /** Counts the bytes of entries that are about to be applied. */
  onCommitted(entries: readonly Entry[]): void {
    const bytes = payloadSize(entries);
    this.#bytesSinceSnapshot += bytes;
    this.#bytesSinceTrim += bytes;
    if (this.#bytesSinceSnapshot >= Math.min(this.#options.logBytes, MAX_BYTES_SINCE_SNAPSHOT)) this.force();
  }

  /** Takes a snapshot if one is due. Call it after applying entries. */
  onApplied(): void {
    const { applied, snapshotCount, logTrimBytes, onFailure } = this.#options;
    if (this.#bytesSinceTrim >= logTrimBytes && !this.#isRunning) this.#trim();
    const newEntries = applied.value - this.#lastIndex;
    if (this.#isRunning || newEntries === 0 || (newEntries < snapshotCount && !this.#isForced)) return;
    this.#isRunning = true;
    this.#isForced = false;
    this.#bytesSinceSnapshot = 0;
    this.#takeSnapshot().then(
      () => {
        this.#isRunning = false;
      },
      (error: unknown) => {
        onFailure(error);
      },
    );
  }

  /** Forces a snapshot after the current batch, regardless of the number of entries. */
  force(): void {
    this.#isForced = true;
  }

  /** Records that the leader's snapshot was installed, so that the log begins at `index`. */
  onInstalled(index: Index): void {
    this.#lastIndex = index;
  }

  #trim(): void {
    const { flushed, log, logTrimBytes } = this.#options;
    this.#bytesSinceTrim = 0;
    const position = flushed();
    if (position?.confState) log().trim({ index: position.index, confState: position.confState }, logTrimBytes);
  }

  async #takeSnapshot(): Promise<void> {
    const { flush, log } = this.#options;
    const { index, confState } = await flush();
    if (confState === undefined) return;
    this.#lastIndex = Math.max(this.#lastIndex, index);
    await log().compact({ index, confState });
  }
}
