import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../../../server/base/message-of.ts";
import type { ChangeFeed } from "../../etcd/change-feed.ts";
import type { ArchiverState } from "../../types/archive-schema.ts";
import { JobError } from "../job-error.ts";
import { archiveState, type ArchiveState } from "./archive-state.ts";
import type { ArchiveStore } from "./archive-store.ts";
import { readablePart, readCatalogs } from "./catalog.ts";
import { lastRevision } from "./coverage.ts";
import { Inventory } from "./inventory.ts";
import { Recorder, type RecorderStart } from "./recorder.ts";
import { pointAt } from "./resolve-target.ts";
import type { Timeline } from "./segment-name.ts";
import type { SegmentStore } from "./segment-store.ts";
import { avoidingUnreadable } from "./unreadable-files.ts";
import { Uploader } from "./uploader.ts";

const RETRY_MS = 2000;
const SURVEY_MS = 60_000;
/** How often the archiver lists the backups while it waits for one. */
const WAITING_MS = 5000;
/** Stores charge for each page of a listing, so a larger archive is listed less often. */
const LISTED_PER_SURVEY = 5000;
/** How many of the last segments the archiver tries to continue from. */
const RESUME_ATTEMPTS = 3;

export interface ArchiverOptions {
  readonly timeline: Timeline;
  readonly feed: ChangeFeed;
  readonly store: ArchiveStore;
  readonly periodMs: number;
  readonly keepMs: number;
  /** How often the archiver checks the store. */
  readonly surveyMs?: number;
  readonly log: (line: string) => void;
}

/** Archives one timeline: continues where the store ends, checks and expires its files, and reports what can be restored. */
export class Archiver {
  readonly #options: ArchiverOptions;
  readonly #inventory: Inventory;
  #recorder: Recorder | undefined;
  #startProblem: string | undefined;
  /** The last time at which the store was known to hold every write. */
  #syncedMs = 0;
  readonly #startedMs = Date.now();

  constructor(options: ArchiverOptions) {
    this.#options = options;
    this.#inventory = new Inventory(options.timeline, options.log);
  }

  /** Runs until the signal, and then stores what it still holds. */
  async run(signal: AbortSignal): Promise<void> {
    const { timeline, feed, store, periodMs, log } = this.#options;
    const pause = (ms: number): Promise<void> => sleep(ms, undefined, { signal }).catch(() => undefined);
    let start: RecorderStart | undefined;
    while (!signal.aborted && (start = await this.#start()) === undefined) await pause(RETRY_MS);
    if (start === undefined) return;
    log(`archiving cluster ${timeline.clusterId} after revision ${String(start.revision)}`);
    const uploader = new Uploader(store, timeline, (file) => this.#inventory.add(file));
    this.#recorder = new Recorder({ feed, uploader, clusterId: timeline.clusterId, periodMs, log }, start);
    await Promise.all([this.#recorder.run(signal), this.#survey(signal, pause)]);
    await uploader.drained();
  }

  state(): ArchiverState {
    const { store } = this.#options;
    const { problem: reading = this.#startProblem } = this.#recorder ?? {};
    const problem = store.problem
      ? { reason: store.problem.code, message: store.problem.message }
      : reading !== undefined && {
          reason: "ClusterUnreachable",
          message: `the archiver cannot read the cluster: ${reading}`,
        };
    const state = this.#archiveState();
    const lagSeconds = Math.max(0, Math.floor((Date.now() - this.#restorableUntilMs(state)) / 1000));
    return { ...state, archive: { ...state.archive, lagSeconds }, ...(problem && { problem }) };
  }

  /** The revision that the cluster had at a time. Throws a JobError if the archive does not tell. */
  revisionAt(timeMs: number): Promise<number> {
    const { timeline, store } = this.#options;
    const isOwn = this.#inventory.catalog.segments.some((each) => each.timeMs > 0 && each.timeMs <= timeMs);
    return store.once(async (from) => {
      const catalogs = isOwn ? [this.#inventory.catalog] : await readCatalogs(from.store, timeline);
      const { catalog, revision } = await avoidingUnreadable(catalogs, (each) => pointAt(from, each, timeMs));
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

  /** Writes after a gap are in the store, but they count as missing until a backup makes them restorable. */
  #restorableUntilMs({ archive, isInterrupted }: ArchiveState): number {
    const { catalog } = this.#inventory;
    if (isInterrupted) return archive.time === undefined ? this.#startedMs : Date.parse(archive.time);
    const { latest } = this.#recorder ?? {};
    const isSynced = latest !== undefined && latest[1] <= lastRevision(catalog);
    this.#syncedMs = Math.max(this.#syncedMs, isSynced ? latest[0] : (catalog.segments.at(-1)?.timeMs ?? 0));
    return this.#syncedMs || this.#startedMs;
  }

  /** The end of the archive, or else the cluster's current revision. Undefined if either cannot be read. */
  async #start(): Promise<RecorderStart | undefined> {
    const { feed, store } = this.#options;
    const found = await store.attempt("survey", async (from) => ({ end: await this.#storedEnd(from) }));
    if (!found) return undefined;
    try {
      this.#startProblem = undefined;
      return found.end ?? { revision: await feed.revision(), marks: [] };
    } catch (error) {
      this.#startProblem = messageOf(error);
      return undefined;
    }
  }

  async #storedEnd(from: SegmentStore): Promise<RecorderStart | undefined> {
    await this.#inventory.listBackups(from);
    await this.#inventory.listSegments(from);
    const { catalog } = this.#inventory;
    const newestFirst = readablePart(catalog).segments.toSorted((a, b) => b.last - a.last || b.timeMs - a.timeMs);
    for (const segment of newestFirst.slice(0, RESUME_ATTEMPTS)) {
      const header = await this.#inventory.verify(from, segment);
      if (header) return { revision: header.last, marks: header.marks.slice(header.first > header.last ? 0 : -1) };
    }
    return catalog.segments.length === 0 ? undefined : { revision: lastRevision(catalog), marks: [] };
  }

  async #survey(signal: AbortSignal, pause: (ms: number) => Promise<void>): Promise<void> {
    const { store, keepMs, surveyMs = SURVEY_MS } = this.#options;
    const inventory = this.#inventory;
    let [surveyedMs, listedMs] = [-Infinity, -Infinity];
    while (!signal.aborted) {
      const nowMs = performance.now();
      const isDue = nowMs - surveyedMs >= surveyMs;
      const isListingDue = nowMs - listedMs >= (surveyMs * inventory.catalog.segments.length) / LISTED_PER_SURVEY;
      if (isDue || this.#archiveState().backupCause !== undefined)
        await store.attempt("survey", async (from) => {
          await inventory.listBackups(from);
          if (!isDue) return;
          const earlier = isListingDue ? await inventory.listSegments(from) : [];
          [surveyedMs, listedMs] = [nowMs, isListingDue ? nowMs : listedMs];
          // Before every scrub, because another archiver may already have deleted what has expired.
          await inventory.deleteExpired(from, earlier, keepMs, signal);
          await inventory.scrub(from);
        });
      const { archive, isInterrupted } = this.#archiveState();
      // An idle cluster would otherwise leave a new window without a time for minutes.
      if (!isInterrupted && archive.time === undefined) this.#recorder?.storeNextMark();
      await pause(Math.min(WAITING_MS, surveyMs));
    }
  }
}
