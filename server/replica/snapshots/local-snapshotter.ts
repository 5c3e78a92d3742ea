import type { Index } from "../../base/ids.ts";
import type { AppliedIndex } from "../applied-index.ts";
import type { Log } from "../../ports/log.ts";
import type { ConfState, Entry } from "../../proto/raft-message.ts";

/** A start reads the log since the last snapshot, and keeps it in memory. */
const MAX_BYTES_SINCE_SNAPSHOT = 32 * 1024 * 1024;

export interface LocalSnapshotterOptions {
  readonly applied: AppliedIndex;
  /** Brings what is applied into the store; says how far that is. */
  readonly flush: () => Promise<{ readonly index: Index; readonly confState: ConfState | undefined }>;
  readonly log: () => Pick<Log, "compact">;
  /** Where the log begins. */
  readonly snapshotIndex: Index;
  /** Applied entries between two snapshots, and their bytes. */
  readonly snapshotCount: number;
  readonly logBytes: number;
  readonly onFailure: (error: unknown) => void;
}

/**
 * Triggers compaction of the Raft log. After a set number of applied entries or bytes, it flushes the store and tells
 * the log the index up to which entries may be dropped.
 */
export class LocalSnapshotter {
  readonly #options: LocalSnapshotterOptions;
  #lastIndex: Index;
  #isRunning = false;
  #isForced = false;
  #bytesSinceSnapshot = 0;

  constructor(options: LocalSnapshotterOptions) {
    this.#options = options;
    this.#lastIndex = options.snapshotIndex;
  }

  /** These are about to be applied. */
  onCommitted(entries: readonly Entry[]): void {
    for (const { data } of entries) this.#bytesSinceSnapshot += data?.length ?? 0;
    if (this.#bytesSinceSnapshot >= Math.min(this.#options.logBytes, MAX_BYTES_SINCE_SNAPSHOT)) this.force();
  }

  /** To be called after applying. */
  onApplied(): void {
    const { applied, snapshotCount, onFailure } = this.#options;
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

  /** The next time is after this batch, however few entries there are. */
  force(): void {
    this.#isForced = true;
  }

  /** A snapshot of the leader's was installed: the log begins there. */
  onInstalled(index: Index): void {
    this.#lastIndex = index;
  }

  async #takeSnapshot(): Promise<void> {
    const { flush, log } = this.#options;
    const { index, confState } = await flush();
    if (confState === undefined) return;
    this.#lastIndex = Math.max(this.#lastIndex, index);
    await log().compact({ index, confState });
  }
}
