import { readEncryptionKeys } from "../encryption/encryption-keys.ts";
import { toJobError } from "../job/job-error.ts";
import { listBackups, type ListedBackup } from "../operations/list-backups.ts";
import { backupPrefix, buildCatalog, listArchive, type Catalog } from "./catalog.ts";
import { expiredKeys } from "./expiry.ts";
import type { SegmentHeader } from "./segment-format.ts";
import type { StoredSegment, StoredUntimedSpan, Timeline } from "./segment-name.ts";
import { readSegment, type SegmentStore } from "./segment-store.ts";
import { UnreadableFilesError } from "./unreadable-files.ts";

/** The most that one scrub round reads. A larger segment also uses up the budget of the following rounds. */
const SCRUB_BUDGET = { segments: 60, bytes: 2 * 2 ** 20 } as const;

/**
 * Tracks the stored files of an archiver's timeline, based on its uploads, the last listing and the segments that it
 * has read back.
 */
export class Inventory {
  readonly #timeline: Timeline;
  readonly #log: (line: string) => void;
  /**
   * The segments by key. A segment that has disappeared from the store stays here until it expires, so that the loss
   * shows as a gap.
   */
  readonly #segments = new Map<string, StoredSegment>();
  /** The files that record time spans in which the times of writes are unknown, by key. */
  readonly #untimed = new Map<string, StoredUntimedSpan>();
  #backups: readonly ListedBackup[] = [];
  /** The public keys (age recipients) of the store's encryption keys. */
  #recipients: readonly string[] = [];
  /** The files that the last listing showed to be unavailable, by key, each with the cause. */
  #unavailable: ReadonlyMap<string, string> = new Map();
  /**
   * The corrupt segments by key, each with the cause. An entry stays until the scrub reads the segment successfully.
   */
  readonly #damaged = new Map<string, string>();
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
   * Lists the segments and compares them with the inventory. Returns the catalogs of this EtcdCluster's earlier
   * timelines. Another cluster of the same name may still be running elsewhere, so it is left out.
   */
  async listSegments({ store }: SegmentStore): Promise<readonly Catalog[]> {
    // Take the expected keys first, because a listing may miss files that are uploaded while it runs.
    const missingKeys = new Set(this.#segments.keys());
    const folders = await listArchive(store, this.#timeline, this.#segments);
    const currentFolder = folders.find(({ timeline }) => timeline.clusterId === this.#timeline.clusterId);
    for (const listedSegment of currentFolder?.segments ?? []) {
      const { key, size } = listedSegment;
      missingKeys.delete(key);
      if ((this.#segments.get(key)?.size ?? size) !== size) this.#damaged.set(key, "its size has changed");
      this.#segments.set(key, listedSegment);
    }
    for (const span of currentFolder?.untimed ?? []) this.#untimed.set(span.key, span);
    const unavailable = new Map(currentFolder?.unreadable);
    for (const key of missingKeys) unavailable.set(key, "it was deleted from the store");
    this.#unavailable = unavailable;
    this.#catalog = undefined;
    return folders.filter((folder) => folder !== currentFolder).map((folder) => buildCatalog(folder, this.#backups));
  }

  /**
   * Deletes the expired files of this timeline and of `earlierCatalogs`. The next listing finds any file that was not
   * deleted.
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
   * Reads back and verifies the next batch of segments. It works from the newest to the oldest, and then starts over.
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

  /** Reads a segment back, and records whether it is readable. */
  async verify(segmentStore: SegmentStore, segment: StoredSegment): Promise<SegmentHeader | undefined> {
    const { key } = segment;
    try {
      const { header } = await readSegment(segmentStore, segment);
      if (this.#damaged.delete(key)) this.#catalog = undefined;
      return header;
    } catch (error) {
      if (!(error instanceof UnreadableFilesError)) throw error;
      if (!this.#damaged.has(key)) this.#log(error.message);
      this.#damaged.set(key, error.causes.get(key) ?? error.message);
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
      .map(({ key }) => [key, "none of the store's keys can decrypt it"] as const);
    return { ...catalog, unreadable: new Map([...catalog.unreadable, ...undecryptable]) };
  }
}
