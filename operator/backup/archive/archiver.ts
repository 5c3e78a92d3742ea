import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../../../server/lib/base/message-of.ts";
import type { ChangeFeed } from "../../etcd/change-feed.ts";
import type { ArchiverState } from "../../types/backup/archive-schema.ts";
import { JobError } from "../job/job-error.ts";
import { archiveState, type ArchiveState } from "./archive-state.ts";
import type { ArchiveStore } from "./archive-store.ts";
import { withoutUnreadableFiles, readCatalogs } from "./catalog.ts";
import { lastArchivedRevision } from "./coverage.ts";
import { Inventory } from "./inventory.ts";
import { carriedMarks } from "./open-segment.ts";
import { Recorder, type RecorderStart } from "./recorder.ts";
import { pointAtTime } from "./resolve-target.ts";
import type { Timeline } from "./segment-name.ts";
import type { SegmentStore } from "./segment-store.ts";
import { retryWithoutUnreadable } from "./unreadable-files.ts";
import { Uploader } from "./uploader.ts";

const RETRY_MS = 2000;
const SCAN_INTERVAL_MS = 60_000;
/** How often the archiver lists the backups while it waits for one. */
const BACKUP_POLL_MS = 5000;
/**
 * The average number of segments that may be listed per scan. Object stores bill for each page of a listing, so an
 * archive with more segments than this is not listed in every scan.
 */
const LISTED_SEGMENTS_PER_SCAN = 5000;
/**
 * The number of segments, starting from the newest, that the archiver tries to read when it looks for the point at
 * which to resume.
 */
const MAX_RESUME_CANDIDATES = 3;

export interface ArchiverOptions {
  readonly timeline: Timeline;
  readonly feed: ChangeFeed;
  readonly store: ArchiveStore;
  /** The interval at which the collected changes are written to the store as a segment. */
  readonly periodMs: number;
  readonly retentionMs: number;
  /** How often the archiver scans the store. */
  readonly scanIntervalMs?: number;
  readonly log: (line: string) => void;
}

/**
 * Archives one timeline, which is one continuous revision history of a cluster. The cluster's changes are stored in
 * files called segments. A segment also holds marks, each of which records the cluster's revision at a point in time.
 *
 * The archiver resumes after the last stored segment, verifies stored files, deletes expired files, and reports the
 * range that can be restored.
 */
export class Archiver {
  readonly #options: ArchiverOptions;
  readonly #inventory: Inventory;
  #recorder: Recorder | undefined;
  #startupProblem: string | undefined;
  /** The latest time up to which the store is known to hold every write. */
  #syncedMs = 0;
  readonly #startedMs = Date.now();

  constructor(options: ArchiverOptions) {
    this.#options = options;
    this.#inventory = new Inventory(options.timeline, options.log);
  }

  /** Runs until `signal` aborts, and then uploads the remaining segments. */
  async run(signal: AbortSignal): Promise<void> {
    const { timeline, feed, store, periodMs, log } = this.#options;
    const pause = (ms: number): Promise<void> => sleep(ms, undefined, { signal }).catch(() => undefined);
    let start: RecorderStart | undefined;
    while (!signal.aborted && (start = await this.#findStart()) === undefined) await pause(RETRY_MS);
    if (start === undefined) return;
    log(`archiving cluster ${timeline.clusterId} after revision ${String(start.revision)}`);
    const uploader = new Uploader(store, timeline, (file) => this.#inventory.add(file));
    this.#recorder = new Recorder({ feed, uploader, clusterId: timeline.clusterId, periodMs, log }, start);
    await Promise.all([this.#recorder.run(signal), this.#runScans(signal, pause)]);
    await uploader.drained();
  }

  state(): ArchiverState {
    const { store } = this.#options;
    const { problem: readProblem = this.#startupProblem } = this.#recorder ?? {};
    const problem = store.problem
      ? { reason: store.problem.code, message: store.problem.message }
      : readProblem !== undefined && {
          reason: "ClusterUnreachable",
          message: `the archiver cannot read the cluster: ${readProblem}`,
        };
    const state = this.#archiveState();
    const lagSeconds = Math.max(0, Math.floor((Date.now() - this.#restorableUntilMs(state)) / 1000));
    return { ...state, archive: { ...state.archive, lagSeconds }, ...(problem && { problem }) };
  }

  /** Returns the revision that the cluster had at a time. Throws a JobError if the archive cannot determine it. */
  revisionAt(timeMs: number): Promise<number> {
    const { timeline, store } = this.#options;
    const isInCurrentTimeline = this.#inventory.catalog.segments.some(
      (segment) => segment.timeMs > 0 && segment.timeMs <= timeMs,
    );
    return store.runOnce(async (segmentStore) => {
      const catalogs = isInCurrentTimeline
        ? [this.#inventory.catalog]
        : await readCatalogs(segmentStore.store, timeline);
      const { catalog, revision } = await retryWithoutUnreadable(catalogs, (readableCatalogs) =>
        pointAtTime(segmentStore, readableCatalogs, timeMs),
      );
      if (catalog.timeline.clusterId === timeline.clusterId) return revision;
      const time = new Date(timeMs).toISOString();
      const advice = `run "kubectl kvorum restore ${timeline.cluster} --to ${time} --into past", and then undo with --from past instead of --to`;
      throw new JobError(
        "TargetNotCovered",
        `a restore or a recovery replaced the cluster's data after ${time}: ${advice}`,
      );
    });
  }

  #archiveState(): ArchiveState {
    return archiveState(this.#inventory.catalog, this.#recorder?.authRevision);
  }

  /**
   * Returns the time up to which writes can be restored. If the archive has a gap, the writes after the gap are in the
   * store, but they count as missing until a new backup makes them restorable.
   */
  #restorableUntilMs({ archive, isInterrupted }: ArchiveState): number {
    const { catalog } = this.#inventory;
    if (isInterrupted) return archive.time === undefined ? this.#startedMs : Date.parse(archive.time);
    const { latestMark } = this.#recorder ?? {};
    const isSynced = latestMark !== undefined && latestMark[1] <= lastArchivedRevision(catalog);
    this.#syncedMs = Math.max(this.#syncedMs, isSynced ? latestMark[0] : (catalog.segments.at(-1)?.timeMs ?? 0));
    return this.#syncedMs || this.#startedMs;
  }

  /**
   * Returns the point at which recording starts: the end of the archive, or the cluster's current revision if the
   * archive is empty. Returns undefined if a request to the store or to the cluster fails.
   */
  async #findStart(): Promise<RecorderStart | undefined> {
    const { feed, store } = this.#options;
    const lookup = await store.attempt("scan", async (segmentStore) => ({
      end: await this.#findArchiveEnd(segmentStore),
    }));
    if (!lookup) return undefined;
    try {
      this.#startupProblem = undefined;
      return lookup.end ?? { revision: await feed.revision(), marks: [] };
    } catch (error) {
      this.#startupProblem = messageOf(error);
      return undefined;
    }
  }

  /**
   * Lists the store, and returns the archive's last revision with the marks to carry over into the next segment.
   * Returns undefined if there are no segments.
   */
  async #findArchiveEnd(segmentStore: SegmentStore): Promise<RecorderStart | undefined> {
    await this.#inventory.listBackups(segmentStore);
    await this.#inventory.listSegments(segmentStore);
    const { catalog } = this.#inventory;
    const newestFirst = withoutUnreadableFiles(catalog).segments.toSorted(
      (a, b) => b.last - a.last || b.timeMs - a.timeMs,
    );
    for (const segment of newestFirst.slice(0, MAX_RESUME_CANDIDATES)) {
      const header = await this.#inventory.verify(segmentStore, segment);
      if (header) return { revision: header.last, marks: carriedMarks(header) };
    }
    return catalog.segments.length === 0 ? undefined : { revision: lastArchivedRevision(catalog), marks: [] };
  }

  /**
   * Scans the store periodically. A scan updates the list of files, deletes expired files, and reads some segments back
   * to detect corruption (a scrub).
   */
  async #runScans(signal: AbortSignal, pause: (ms: number) => Promise<void>): Promise<void> {
    const { store, retentionMs, scanIntervalMs = SCAN_INTERVAL_MS } = this.#options;
    const inventory = this.#inventory;
    let [lastScanMs, lastListingMs] = [-Infinity, -Infinity];
    while (!signal.aborted) {
      const nowMs = performance.now();
      const isScanDue = nowMs - lastScanMs >= scanIntervalMs;
      const isListingDue =
        nowMs - lastListingMs >= (scanIntervalMs * inventory.catalog.segments.length) / LISTED_SEGMENTS_PER_SCAN;
      let state = this.#archiveState();
      if (isScanDue || state.backupReason !== undefined) {
        await store.attempt("scan", async (segmentStore) => {
          await inventory.listBackups(segmentStore);
          if (!isScanDue) return;
          const earlierCatalogs = isListingDue ? await inventory.listSegments(segmentStore) : [];
          [lastScanMs, lastListingMs] = [nowMs, isListingDue ? nowMs : lastListingMs];
          // Delete expired files before every scrub. Another archiver may already have deleted them, and the scrub
          // would then try to read them.
          await inventory.deleteExpired(segmentStore, earlierCatalogs, retentionMs, signal);
          await inventory.scrub(segmentStore);
        });
        state = this.#archiveState();
      }
      // The newest restorable range has no end time until a mark is stored. Store the next mark right away, because on
      // an idle cluster that would otherwise take minutes.
      if (!state.isInterrupted && state.archive.time === undefined) this.#recorder?.sealAtNextMark();
      await pause(Math.min(BACKUP_POLL_MS, scanIntervalMs));
    }
  }
}
