import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../../../server/base/message-of.ts";
import type { ChangeFeed } from "../../etcd/change-feed.ts";
import { LeaseTtls } from "./lease-ttls.ts";
import { OpenSegment } from "./open-segment.ts";
import { encodeSegment, MAX_MARK_DISTANCE_MS, type Mark } from "./segment-format.ts";
import type { Uploader } from "./uploader.ts";

/** The size at which a segment (one file of the archive) is finished without waiting for `periodMs` to elapse. */
const SEAL_THRESHOLD_BYTES = 8 * 2 ** 20;
/** How often the recorder reads the cluster's revision and records it with the current time. */
const MARK_INTERVAL_MS = 1000;
const AUTH_POLL_INTERVAL_MS = 60_000;
/** How often an idle cluster gets a segment that holds only marks. */
const IDLE_SEGMENT_INTERVAL_MS = 300_000;
const WATCH_RETRY_MS = 500;
/** A failure counts as resolved once a read succeeds this much later, with no further failure in between. */
const RECOVERY_DELAY_MS = 3000;

export interface RecorderOptions {
  readonly feed: ChangeFeed;
  readonly uploader: Uploader;
  readonly clusterId: string;
  /** The interval at which the collected changes are passed to the uploader as a segment. */
  readonly periodMs: number;
  readonly log: (line: string) => void;
}

/** The end of the archive: its last revision, and the marks that are carried over from its last segment. */
export interface RecorderStart {
  /** The recorder archives the changes after this revision. */
  readonly revision: number;
  /** The marks (pairs of a time and a revision) to carry over from the last stored segment. */
  readonly marks: readonly Mark[];
}

/** Watches a cluster, and splits its changes into segments. It only reads, so it cannot block the cluster. */
export class Recorder {
  /** The result of the latest read of the cluster's revision. */
  latestMark: Mark | undefined;
  /** The revision of the users and roles, as last read. */
  authRevision: number | undefined;
  readonly #options: RecorderOptions;
  readonly #openSegment: OpenSegment;
  /** The TTLs of the leases that the open segment's rows refer to. */
  #leaseTtls: LeaseTtls;
  #lastFailure: { readonly message: string; readonly atMs: number } | undefined;
  /** Starts as true, so that the first segment is stored immediately and the archive has a beginning. */
  #shouldSealAtNextMark = true;
  /** When the last segment was sealed, on the monotonic clock. */
  #lastSealedAtMs = performance.now();
  /** The time of the last segment's latest mark. */
  #lastSealedMarkMs: number;
  /** Whether the last segment has a mark of its last revision. */
  #hasSealedMarkForLastRevision = false;

  constructor(options: RecorderOptions, { revision, marks }: RecorderStart) {
    this.#options = options;
    this.#openSegment = new OpenSegment(revision, marks);
    this.#lastSealedMarkMs = marks.at(-1)?.[0] ?? 0;
    this.#leaseTtls = new LeaseTtls(options.feed);
  }

  /**
   * The reason why the cluster cannot be read. A watch that keeps failing is reported even while other reads succeed.
   */
  get problem(): string | undefined {
    const hasRecovered = this.#lastFailure && (this.latestMark?.[0] ?? 0) - this.#lastFailure.atMs >= RECOVERY_DELAY_MS;
    return hasRecovered ? undefined : this.#lastFailure?.message;
  }

  /** Seals the open segment at the next mark, without waiting for the period to end. */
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
   * Watches the cluster and adds its changes to the open segment. The watch stops while the upload queue is full. The
   * next watch resumes from the cluster's history.
   */
  async #watchChanges(signal: AbortSignal): Promise<void> {
    const { feed, uploader } = this.#options;
    if (uploader.isFull) return;
    try {
      for await (const item of feed.watch(this.#openSegment.last + 1, signal)) {
        if (item.kind === "Compacted" || !this.#openSegment.add(item.changes, item.isComplete))
          return await this.#skipGap();
        for (const { lease } of item.changes) if (lease !== 0n) this.#leaseTtls.request(lease);
        if (this.#openSegment.bytes >= SEAL_THRESHOLD_BYTES) this.#seal();
        if (item.isComplete && uploader.isFull) return;
      }
    } finally {
      this.#openSegment.dropPartialResponse();
      // The members may have stopped permanently, so store their last writes without waiting for the period to end.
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
   * Reads the cluster's revision and adds a mark. The time is taken after the response, so a mark includes no write
   * that was made after its time.
   */
  async #recordMark(): Promise<void> {
    const { feed, uploader } = this.#options;
    const requestStartMs = performance.now();
    const revision = await feed.revision();
    // Discard a late response, because it may lack all writes that were made during the wait.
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
   * Seals the open segment if it has rows, or if a segment with only marks is due. After writes stop, one more segment
   * stores the mark that gives them a time.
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
