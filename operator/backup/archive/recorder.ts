import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../../../server/lib/base/message-of.ts";
import type { ChangeFeed } from "../../etcd/change-feed.ts";
import { LeaseTtls } from "./lease-ttls.ts";
import { OpenSegment } from "./open-segment.ts";
import { encodeSegment, MAX_MARK_DISTANCE_MS, SEGMENT_BYTES, type Mark } from "./segment-format.ts";
import type { Uploader } from "./uploader.ts";

/** How often the recorder reads the cluster's revision and records it with the current time. */
const MARK_INTERVAL_MS = 1000;
const AUTH_POLL_INTERVAL_MS = 60_000;
/** How often a segment is stored while there are no writes. It records that the revision has not changed. */
const IDLE_SEGMENT_INTERVAL_MS = 300_000;
const WATCH_RETRY_MS = 500;
/** How long after the last failure a read of the revision must succeed for that failure to count as resolved. */
const RECOVERY_DELAY_MS = 3000;

export interface RecorderOptions {
  readonly feed: ChangeFeed;
  readonly uploader: Uploader;
  readonly clusterId: string;
  /** The interval at which the collected changes are passed to the uploader as a segment. */
  readonly periodMs: number;
  readonly log: (line: string) => void;
}

/** The point at which recording starts. */
export interface RecorderStart {
  /** The recorder archives the changes after this revision. */
  readonly revision: number;
  /** The marks (pairs of a time and a revision) to carry over from the last stored segment. */
  readonly marks: readonly Mark[];
}

/**
 * Watches all keys of a cluster, and batches the changes into segments, which are the files of the archive. The
 * recorder only reads from the cluster, so it cannot block the cluster.
 *
 * A segment holds rows and marks. A row is one change of a key. A mark is a `[timeMs, revision]` pair that records the
 * cluster's revision at a point in time. Watch events have no timestamps, so a restore to a given time uses the marks
 * to find the revision.
 *
 * New rows and marks are added to the open segment. Sealing that segment finishes it, queues it for upload and opens
 * the next one.
 */
export class Recorder {
  /** The most recent mark, which may not have been stored yet. */
  latestMark: Mark | undefined;
  /** The cluster's auth revision, which counts changes to users and roles, as last read. */
  authRevision: number | undefined;
  readonly #options: RecorderOptions;
  readonly #openSegment: OpenSegment;
  /** The TTLs of the leases that the open segment's rows refer to. */
  #leaseTtls: LeaseTtls;
  #lastFailure: { readonly message: string; readonly atMs: number } | undefined;
  /**
   * Whether to seal as soon as a new mark is recorded. Initially true, so that the first segment is stored immediately
   * and the archive has a starting point.
   */
  #shouldSealAtNextMark = true;
  /** When the last segment was sealed, on the monotonic clock. */
  #lastSealedAtMs = performance.now();
  /** The time of the newest mark in the last sealed segment, or 0 if it has no mark. */
  #lastSealedMarkMs: number;
  /**
   * Whether the last sealed segment has a mark for its last revision. Without that mark, its final writes can be
   * restored only by revision.
   */
  #hasSealedMarkForLastRevision = false;

  constructor(options: RecorderOptions, { revision, marks }: RecorderStart) {
    this.#options = options;
    this.#openSegment = new OpenSegment(revision, marks);
    this.#lastSealedMarkMs = marks.at(-1)?.[0] ?? 0;
    this.#leaseTtls = new LeaseTtls(options.feed);
  }

  /**
   * The message of the last failure to read the cluster, or undefined if there is no unresolved failure. A watch that
   * keeps failing is reported even while other requests succeed.
   */
  get problem(): string | undefined {
    const hasRecovered = this.#lastFailure && (this.latestMark?.[0] ?? 0) - this.#lastFailure.atMs >= RECOVERY_DELAY_MS;
    return hasRecovered ? undefined : this.#lastFailure?.message;
  }

  /**
   * Requests that the open segment be sealed as soon as the next mark is recorded, without waiting for `periodMs` to
   * elapse.
   */
  sealAtNextMark(): void {
    this.#shouldSealAtNextMark = true;
  }

  /** Runs until `signal` aborts, and then passes the remaining changes to the uploader. */
  async run(signal: AbortSignal): Promise<void> {
    const { periodMs } = this.#options;
    await Promise.all([
      this.#runPeriodically(signal, WATCH_RETRY_MS, () => this.#watchChanges(signal)),
      this.#runPeriodically(signal, MARK_INTERVAL_MS, () => this.#recordMark()),
      this.#runPeriodically(signal, AUTH_POLL_INTERVAL_MS, () => this.#readAuthRevision()),
      this.#runPeriodically(signal, periodMs, () => this.#sealIfDue()),
    ]);
    this.#seal();
  }

  /**
   * Calls `work` repeatedly until `signal` aborts, with a pause after each call. A failure is recorded in `problem`.
   */
  async #runPeriodically(signal: AbortSignal, pauseMs: number, work: () => Promise<void> | void): Promise<void> {
    while (!signal.aborted) {
      try {
        await work();
      } catch (error) {
        const problem = messageOf(error);
        if (problem !== this.problem && !signal.aborted) this.#options.log(`cannot read the cluster: ${problem}`);
        this.#lastFailure = { message: problem, atMs: Date.now() };
      }
      await sleep(pauseMs, undefined, { signal }).catch(() => undefined);
    }
  }

  /**
   * Watches the cluster and adds its changes to the open segment. Returns early if the upload queue is full. No changes
   * are lost unless they are compacted in the meantime, because the next watch resumes after the last recorded
   * revision.
   */
  async #watchChanges(signal: AbortSignal): Promise<void> {
    const { feed, uploader } = this.#options;
    if (uploader.isFull) return;
    try {
      for await (const item of feed.watch(this.#openSegment.last + 1, signal)) {
        if (item.kind === "Compacted" || !this.#openSegment.add(item.changes, item.isComplete))
          return await this.#skipGap();
        for (const { lease } of item.changes) if (lease !== 0n) this.#leaseTtls.request(lease);
        if (this.#openSegment.bytes >= SEGMENT_BYTES) this.#seal();
        if (item.isComplete && uploader.isFull) return;
      }
    } finally {
      this.#openSegment.dropPartialResponse();
      // The watch has stopped, and the members may never come back. Store their last writes without waiting for
      // `periodMs` to elapse.
      if (this.#openSegment.hasRows) this.#seal();
    }
  }

  /**
   * Skips ahead to the cluster's current revision when the watch cannot deliver the next revision, typically because of
   * a compaction. It seals the rows from before the gap, and then seals a segment with a mark to record where the
   * archive resumes.
   */
  async #skipGap(): Promise<void> {
    const revision = await this.#options.feed.revision();
    this.#openSegment.dropPartialResponse();
    if (this.#openSegment.hasRows) this.#seal();
    const gap = `revisions ${String(this.#openSegment.last + 1)} to ${String(revision)}`;
    this.#options.log(`a compaction overtook the archiver, so the archive lacks ${gap}`);
    this.#openSegment.skipTo(revision);
    this.#openSegment.addMark([Date.now(), revision]);
    this.#seal();
  }

  /**
   * Reads the cluster's revision and records it as a mark. The time is taken after the response arrives, so the
   * revision includes no write that was made after that time.
   */
  async #recordMark(): Promise<void> {
    const { feed, uploader } = this.#options;
    const requestStartMs = performance.now();
    const revision = await feed.revision();
    // Discard a slow response. Its revision may be missing all writes that were made while the request was pending.
    if (performance.now() - requestStartMs > MAX_MARK_DISTANCE_MS) return;
    this.latestMark = [Date.now(), revision];
    const untimedSpan = this.#openSegment.addMark(this.latestMark);
    if (untimedSpan) uploader.addUntimed(untimedSpan);
    if (this.#shouldSealAtNextMark) this.#sealIfDue();
  }

  async #readAuthRevision(): Promise<void> {
    this.authRevision = await this.#options.feed.authRevision();
  }

  /**
   * Seals the open segment if it has rows. A segment that has only marks is sealed if the upload queue is empty and one
   * of these conditions holds:
   *
   * - Sealing at the next mark was requested.
   * - The last sealed segment has no mark for its last revision, so the time of its final writes has not been stored.
   * - No segment has been sealed for `IDLE_SEGMENT_INTERVAL_MS`.
   */
  #sealIfDue(): void {
    const isMarkOnlySegmentDue =
      this.#shouldSealAtNextMark ||
      !this.#hasSealedMarkForLastRevision ||
      performance.now() - this.#lastSealedAtMs >= IDLE_SEGMENT_INTERVAL_MS;
    if (this.#openSegment.hasRows || (isMarkOnlySegmentDue && this.#options.uploader.isEmpty)) this.#seal();
  }

  /**
   * Seals the open segment and queues it for upload. Does nothing if a watch response has arrived only in part, or if
   * the segment has neither rows nor a new mark.
   */
  #seal(): void {
    const hasNewMark = (this.#openSegment.latestMarkMs ?? 0) > this.#lastSealedMarkMs;
    if (this.#openSegment.hasPartialResponse || !(this.#openSegment.hasRows || hasNewMark)) return;
    const { feed, uploader, clusterId: clusterID } = this.#options;
    const { first, last, rows, marks } = this.#openSegment.seal();
    const [pendingTtls, authRevision = 0] = [this.#leaseTtls.finish(), this.authRevision];
    this.#leaseTtls = new LeaseTtls(feed);
    this.#lastSealedAtMs = performance.now();
    this.#lastSealedMarkMs = marks.at(-1)?.[0] ?? 0;
    this.#shouldSealAtNextMark &&= !hasNewMark;
    this.#hasSealedMarkForLastRevision = marks.at(-1)?.[1] === last;
    uploader.add({
      span: { first, last, timeMs: this.#lastSealedMarkMs },
      rawBytes: rows.reduce((sum, { length }) => sum + length, 0),
      bytes: pendingTtls.then((ttls) =>
        encodeSegment({ clusterID, first, last, marks, leases: ttls, authRevision }, rows),
      ),
    });
  }
}
