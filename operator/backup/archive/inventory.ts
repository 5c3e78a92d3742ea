import { readEncryptionKeys } from "../encryption/encryption-keys.ts";
import { toJobError } from "../job/job-error.ts";
import { listBackups, type ListedBackup } from "../operations/list-backups.ts";
import { backupPrefix, buildCatalog, listArchive, type Catalog, type UnreadableCause } from "./catalog.ts";
import { expiredKeys } from "./expiry.ts";
import type { SegmentHeader } from "./segment-format.ts";
import type { StoredSegment, StoredUntimedSpan, Timeline } from "./segment-name.ts";
import { readSegment, type SegmentStore } from "./segment-store.ts";
import { UnreadableFilesError } from "./unreadable-files.ts";

/**
 * The budget for one round of scrubbing, which reads stored segments back to detect corruption. The segment count is a
 * hard limit. The last segment of a round may exceed the byte budget, and the excess is deducted from later rounds.
 */
const SCRUB_BUDGET = { segments: 60, bytes: 2 * 2 ** 20 } as const;

/**
 * Tracks the files that the store holds for an archiver's timeline (one continuous revision history of a cluster). Most
 * of them are segments, which hold the changes of consecutive revisions. The inventory is updated from the archiver's
 * uploads, from listings of the store, and from the segments that are read back.
 */
export class Inventory {
  readonly #timeline: Timeline;
  readonly #log: (line: string) => void;
  /**
   * The segments by key. A segment that has disappeared from the store stays here until it expires, so that the loss is
   * reported as a gap in the archive.
   */
  readonly #segments = new Map<string, StoredSegment>();
  /** The files that record time spans in which the times of writes are unknown, by key. */
  readonly #untimed = new Map<string, StoredUntimedSpan>();
  #backups: readonly ListedBackup[] = [];
  /** The public keys (age recipients) of the store's encryption keys. */
  #recipients: readonly string[] = [];
  /** The files that the last listing showed to be unavailable, by key, each with the cause. */
  #unavailable: Catalog["unreadable"] = new Map();
  /**
   * The corrupt segments by key, each with the cause. An entry stays until the scrub reads the segment successfully.
   */
  readonly #damaged = new Map<string, UnreadableCause>();
  #scrubQueue: StoredSegment[] = [];
  #remainingScrubBytes = 0;
  #lastDeletionErrorCode: string | undefined;
  #catalog: Catalog | undefined;

  constructor(timeline: Timeline, log: (line: string) => void) {
    this.#timeline = timeline;
    this.#log = log;
  }

  /** The timeline's catalog. The same object is returned until the inventory changes. */
  get catalog(): Catalog {
    return (this.#catalog ??= this.#buildCurrentCatalog());
  }

  /** Records an uploaded file. */
  add(file: StoredSegment | StoredUntimedSpan): void {
    if ("size" in file) this.#segments.set(file.key, file);
    else this.#untimed.set(file.key, file);
    this.#catalog = undefined;
  }

  async listBackups({ store, keyFile, dependencies }: SegmentStore): Promise<void> {
    const knownCauses = new Set(this.catalog.skipped);
    this.#recipients = keyFile === undefined ? [] : (await readEncryptionKeys(dependencies, keyFile)).recipients;
    this.#backups = await listBackups(store, backupPrefix(this.#timeline), this.#backups);
    this.#catalog = undefined;
    for (const cause of this.catalog.skipped) if (!knownCauses.has(cause)) this.#log(`skipping a backup: ${cause}`);
  }

  /**
   * Lists the segments in the store and updates the inventory. Returns the catalogs of this EtcdCluster's earlier
   * timelines. The timelines of other EtcdClusters with the same name are left out, because those clusters may still be
   * running elsewhere.
   */
  async listSegments({ store }: SegmentStore): Promise<readonly Catalog[]> {
    // Record the expected keys before listing, because a listing may miss files that are uploaded while it runs.
    const missingKeys = new Set(this.#segments.keys());
    const folders = await listArchive(store, this.#timeline, this.#segments);
    const currentFolder = folders.find(({ timeline }) => timeline.clusterId === this.#timeline.clusterId);
    for (const listedSegment of currentFolder?.segments ?? []) {
      const { key, size } = listedSegment;
      missingKeys.delete(key);
      if ((this.#segments.get(key)?.size ?? size) !== size) this.#damaged.set(key, { message: "its size has changed" });
      this.#segments.set(key, listedSegment);
    }
    for (const span of currentFolder?.untimed ?? []) this.#untimed.set(span.key, span);
    const unavailable = new Map(currentFolder?.unreadable);
    for (const key of missingKeys) unavailable.set(key, { message: "it was deleted from the store" });
    this.#unavailable = unavailable;
    this.#catalog = undefined;
    return folders.filter((folder) => folder !== currentFolder).map((folder) => buildCatalog(folder, this.#backups));
  }

  /**
   * Deletes the expired files of this timeline and of `earlierCatalogs`. If a file is not deleted, the next listing
   * finds it again.
   */
  async deleteExpired(
    { store }: SegmentStore,
    earlierCatalogs: readonly Catalog[],
    retentionMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    const keys = new Set(
      [...earlierCatalogs, this.catalog].flatMap((catalog) => [...expiredKeys(catalog, retentionMs, Date.now())]),
    );
    // Keep the newest segment, because the archiver resumes from it.
    keys.delete(this.catalog.segments.at(-1)?.key ?? "");
    if (keys.size === 0) return;
    this.#scrubQueue = this.#scrubQueue.filter(({ key }) => !keys.has(key));
    for (const files of [this.#segments, this.#untimed, this.#damaged]) for (const key of keys) files.delete(key);
    this.#catalog = undefined;
    try {
      for (const key of keys) if (!signal.aborted) await store.delete(key);
      this.#log(`deleted ${String(keys.size)} expired files`);
      this.#lastDeletionErrorCode = undefined;
    } catch (error) {
      // A store with a retention lock refuses deletions, but the archive still works.
      const { code, message } = toJobError(error);
      if (code !== this.#lastDeletionErrorCode) this.#log(`cannot delete the expired files: ${message}`);
      this.#lastDeletionErrorCode = code;
    }
  }

  /**
   * Runs one scrub round, which reads back and verifies segments within `SCRUB_BUDGET`. Successive rounds proceed from
   * the newest segment to the oldest, and then start over.
   */
  async scrub(segmentStore: SegmentStore): Promise<void> {
    if (this.#scrubQueue.length === 0) this.#scrubQueue = [...this.catalog.segments];
    this.#remainingScrubBytes = Math.min(0, this.#remainingScrubBytes) + SCRUB_BUDGET.bytes;
    for (let count = 0; count < SCRUB_BUDGET.segments && this.#remainingScrubBytes > 0;) {
      const segment = this.#scrubQueue.pop();
      if (!segment) return;
      if (this.#unavailable.has(segment.key)) continue;
      count++;
      this.#remainingScrubBytes -= segment.size;
      await this.verify(segmentStore, segment);
    }
  }

  /** Reads a segment back, and records whether it is readable. Returns its header, or undefined if it is unreadable. */
  async verify(segmentStore: SegmentStore, segment: StoredSegment): Promise<SegmentHeader | undefined> {
    const { key } = segment;
    try {
      const { header } = await readSegment(segmentStore, segment);
      if (this.#damaged.delete(key)) this.#catalog = undefined;
      return header;
    } catch (error) {
      if (!(error instanceof UnreadableFilesError)) throw error;
      if (!this.#damaged.has(key)) this.#log(error.message);
      this.#damaged.set(key, { message: error.causes.get(key) ?? error.message });
      this.#catalog = undefined;
      return undefined;
    }
  }

  #buildCurrentCatalog(): Catalog {
    const folder = {
      timeline: this.#timeline,
      segments: [...this.#segments.values()],
      untimed: [...this.#untimed.values()],
    };
    const catalog = buildCatalog(
      { ...folder, unreadable: new Map([...this.#damaged, ...this.#unavailable]) },
      this.#backups,
    );
    const undecryptable = catalog.bases
      .filter(({ encryptedFor }) => encryptedFor !== undefined && !this.#recipients.includes(encryptedFor))
      .map(({ key }) => [key, { message: "none of the store's keys can decrypt it" }] as const);
    return { ...catalog, unreadable: new Map([...catalog.unreadable, ...undecryptable]) };
  }
}
