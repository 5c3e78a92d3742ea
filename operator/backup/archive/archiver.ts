import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../../../server/base/message-of.ts";
import type { ChangeFeed } from "../../etcd/change-feed.ts";
import type { ArchiverState } from "../../types/archive-schema.ts";
import { timestamp } from "../../types/condition.ts";
import type { Manifest } from "../../types/manifest.ts";
import type { ArchiveStore } from "./archive-store.ts";
import { basesOf, readBases, readCatalogs, type Catalog } from "./catalog.ts";
import { expiredSegments, windowsOf, type Window } from "./coverage.ts";
import { Recorder } from "./recorder.ts";
import { pointAt } from "./resolve-target.ts";
import type { StoredSegment, Timeline } from "./segment-name.ts";
import type { SegmentStore } from "./segment-store.ts";
import { Uploader } from "./uploader.ts";

const RETRY_MS = 2000;
/** How often the archiver lists the backups: while it waits for one, and otherwise. */
const SURVEY_MS = { waiting: 5000, otherwise: 60_000 } as const;
const RETENTION_EVERY_MS = 3_600_000;

export interface ArchiverOptions {
  readonly timeline: Timeline;
  readonly feed: ChangeFeed;
  readonly store: ArchiveStore;
  readonly periodMs: number;
  readonly keepMs: number;
  readonly log: (line: string) => void;
}

/** Archives one timeline: continues where the store ends, deletes old segments, and knows what can be restored. */
export class Archiver {
  readonly #options: ArchiverOptions;
  #segments: StoredSegment[] = [];
  #bases: readonly Manifest[] = [];
  #recorder: Recorder | undefined;
  #startProblem: string | undefined;
  /** The last time at which the store was known to hold every write. */
  #syncedMs = Date.now();

  constructor(options: ArchiverOptions) {
    this.#options = options;
  }

  /** Runs until the signal, and then stores what it still holds. */
  async run(signal: AbortSignal): Promise<void> {
    const { timeline, feed, store, periodMs, log } = this.#options;
    const pause = (ms: number): Promise<void> => sleep(ms, undefined, { signal }).catch(() => undefined);
    let revision: number | undefined;
    while (!signal.aborted && (revision = await this.#startRevision()) === undefined) await pause(RETRY_MS);
    if (revision === undefined) return;
    log(`archiving cluster ${timeline.clusterId} after revision ${String(revision)}`);
    const uploader = new Uploader(store, timeline, (segment) => this.#segments.push(segment));
    this.#recorder = new Recorder({ feed, uploader, clusterId: timeline.clusterId, periodMs, log }, revision);
    await Promise.all([this.#recorder.run(signal), this.#survey(signal, pause)]);
    await uploader.drained();
  }

  state(): ArchiverState {
    const { timeline, store } = this.#options;
    const [window, end] = [this.#window(), this.#segments.at(-1)];
    const { latest, lastGap, problem: reading = this.#startProblem } = this.#recorder ?? {};
    const isSynced = latest !== undefined && end !== undefined && latest[1] <= end.last;
    this.#syncedMs = Math.max(this.#syncedMs, isSynced ? latest[0] : (end?.timeMs ?? 0));
    const problem = store.problem
      ? { reason: store.problem.code, message: store.problem.message }
      : reading !== undefined && {
          reason: "ClusterUnreachable",
          message: `the archiver cannot read the cluster: ${reading}`,
        };
    const backupCause = this.#backupCause();
    return {
      archive: {
        clusterID: timeline.clusterId,
        ...(window && {
          recoverableFrom: timestamp(window.from[0]),
          time: timestamp(window.to[0]),
          revision: window.to[1],
        }),
        lagSeconds: Math.floor((Date.now() - this.#syncedMs) / 1000),
        ...(lastGap !== undefined && { lastGap }),
      },
      ...(backupCause !== undefined && { backupCause }),
      ...(problem && { problem }),
    };
  }

  /** The revision that the cluster had at a time. Throws a JobError if the archive does not tell. */
  async revisionAt(timeMs: number): Promise<number> {
    const { store } = this.#options;
    return (await store.once((from) => pointAt(from, [this.#catalog()], timeMs))).revision;
  }

  /** The last stored revision, or else the cluster's current one. Undefined if either cannot be read. */
  async #startRevision(): Promise<number | undefined> {
    const { timeline, feed, store } = this.#options;
    const catalogs = await store.attempt("survey", (from) => readCatalogs(from.store, timeline));
    if (!catalogs) return undefined;
    const own = catalogs.find((catalog) => catalog.timeline.clusterId === timeline.clusterId);
    // The last segment has the highest revision, and among equals the latest time.
    this.#segments = own?.segments.toSorted((a, b) => a.last - b.last || a.timeMs - b.timeMs) ?? [];
    const end = this.#segments.at(-1);
    if (end && end.timeMs > 0) this.#syncedMs = end.timeMs;
    try {
      this.#startProblem = undefined;
      return end?.last ?? (await feed.revision());
    } catch (error) {
      this.#startProblem = messageOf(error);
      return undefined;
    }
  }

  async #survey(signal: AbortSignal, pause: (ms: number) => Promise<void>): Promise<void> {
    const { timeline, store } = this.#options;
    let [retainedMs, surveyedMs] = [performance.now(), -Infinity];
    while (!signal.aborted) {
      const isDue = this.#backupCause() !== undefined || performance.now() - surveyedMs >= SURVEY_MS.otherwise;
      if (isDue)
        await store.attempt("survey", async (from) => {
          this.#bases = basesOf(timeline, await readBases(from.store, timeline, this.#bases));
          const isFirst = surveyedMs === -Infinity;
          surveyedMs = performance.now();
          if (!isFirst && surveyedMs - retainedMs < RETENTION_EVERY_MS) return;
          retainedMs = surveyedMs;
          await this.#deleteExpired(from, signal);
        });
      await pause(SURVEY_MS.waiting);
    }
  }

  /** It covers the earlier timelines of this EtcdCluster too. Another cluster of the same name may still be running elsewhere. */
  async #deleteExpired({ store }: SegmentStore, signal: AbortSignal): Promise<void> {
    const { timeline, keepMs, log } = this.#options;
    const expired = (await readCatalogs(store, timeline)).flatMap((each) => expiredSegments(each, keepMs, Date.now()));
    const keys = new Set(expired.map(({ key }) => key));
    // The newest one says where to continue.
    keys.delete(this.#segments.at(-1)?.key ?? "");
    this.#segments = this.#segments.filter(({ key }) => !keys.has(key));
    if (keys.size > 0) log(`deleting ${String(keys.size)} expired segments`);
    for (const key of keys) if (!signal.aborted) await store.delete(key);
  }

  #catalog(): Catalog {
    const segments = this.#segments.toSorted((a, b) => a.first - b.first);
    return { timeline: this.#options.timeline, segments, bases: this.#bases };
  }

  /** The window that reaches the end of the archive. */
  #window(): Window | undefined {
    const end = this.#segments.at(-1)?.last ?? Infinity;
    return windowsOf(this.#catalog()).find(({ from, to }) => from[1] <= end && to[1] >= end);
  }

  #backupCause(): string | undefined {
    const end = this.#segments.at(-1)?.last;
    if (end === undefined || !this.#recorder) return undefined;
    // A backup may be ahead of the last segment.
    const hasBase = this.#window() !== undefined || this.#bases.some(({ revision }) => revision >= end);
    if (!hasBase) return "the archive needs a backup to start from";
    const { usersChangedMs } = this.#recorder;
    const isCurrent = this.#bases.some(({ startedAt }) => Date.parse(startedAt) >= usersChangedMs);
    return isCurrent ? undefined : "users or roles have changed, and only a backup holds them";
  }
}
