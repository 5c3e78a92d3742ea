import type { StateMachine } from "../../../state/apply/state-machine.ts";
import type { Store, StoreOperation } from "../../../storage/backend/store.ts";
import type { Mvcc } from "../../../state/mvcc/mvcc.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import { isUnreadable } from "../../../lib/ports/damage-error.ts";
import type { KnownDamage } from "../../../lib/ports/known-damage.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { Replica } from "../../data-dir/replica.ts";
import { buildPages, emptyHead } from "../../data-dir/store/index-pages.ts";
import {
  savedIndexHeaderRow,
  pageKey,
  readSavedIndexHeader,
  type SavedIndexHeader,
} from "../../../storage/backend/saved-index.ts";
import type { NodeStats } from "../node-stats.ts";
import { paceBesideRequests } from "./pace-beside-requests.ts";
import type { StoreFlusher } from "./store-flusher.ts";
import type { WorkQueue } from "../../../lib/scheduling/work-queue.ts";

/**
 * A save is due once this fraction of the records is missing from the saved index. At startup, such a record takes five
 * times as long to load as a record in the saved index.
 */
const MAX_UNSAVED_FRACTION = 1 / 32;
/**
 * The saved index also contains records that have since been compacted. It may hold at most this many times the number
 * of existing records.
 */
const MAX_SAVED_RECORDS_RATIO = 1.5;
/**
 * A start loads appended versions more slowly, because they are out of order. From this multiple of `minRecords` on, a
 * growing index is therefore saved in full whenever its size passes a power of `FULL_SAVE_GROWTH`.
 */
const LARGE_INDEX_FACTOR = 10;
const FULL_SAVE_GROWTH = 1.25;
/**
 * The delay before the next save, if the last save was aborted or a compaction has made the saved index obsolete.
 * Without the delay, a client that compacts every second would cause a save every second.
 */
const COOLDOWN_MS = 10_000;
/** The same delay while the next start would meet an unreadable record. */
const URGENT_COOLDOWN_MS = 1000;
/**
 * An index is small from this fraction of `minRecords` up to `minRecords`. A save visits every key, so saves that follow
 * the writes would slow a fill. A small index is saved only before a compaction, and with a delay that is just shorter
 * than the five minutes between the compactions of Kubernetes.
 */
const SMALL_INDEX = { minFraction: 1 / 10, cooldownMs: 240_000 } as const;

export interface IndexSaverOptions {
  readonly replica: Replica;
  readonly flusher: StoreFlusher;
  readonly workQueue: WorkQueue;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly stats?: NodeStats | undefined;
  /**
   * The minimum number of records for which the saved index follows the writes. Appending to it requires at least a
   * quarter of this number of new records.
   */
  readonly minRecords: number;
  readonly knownDamage: KnownDamage;
  readonly onFailure: (error: unknown) => void;
}

type Outcome = "saved" | "added" | "aborted";

/**
 * Saves the in-memory key index to the store in the background, and appends to the saved index as writes arrive. The
 * next start loads the saved index instead of rebuilding it from every record.
 *
 * A saved index consists of pages, which are rows that each hold many keys, and a header row (the "head") that
 * describes them. Full saves alternate between two locations, so the previous index stays valid until the new header is
 * written.
 *
 * A start cannot learn the key of an unreadable record from that record. A member that has one therefore saves its
 * index however small it is.
 */
export class IndexSaver {
  readonly #options: IndexSaverOptions;
  /** The save in progress. It never rejects. */
  #running: Promise<void> | undefined;
  #isStopped = false;
  #lastOutcome: Outcome | undefined;
  #lastSaveMs = -Infinity;
  #lastSaveForCompactionMs = -Infinity;
  /** Checks whether the compaction that waits for the save is urgent. */
  #isUrgent: (() => boolean) | undefined;

  constructor(options: IndexSaverOptions) {
    this.#options = options;
  }

  /** Starts a save if one is due. Call it after applying entries, and regularly while a record is unreadable. */
  saveIfDue(): void {
    if (!this.#running && !this.#isStopped && this.#isDue()) this.#start();
  }

  /**
   * Brings the saved index up to date before a compaction drops versions. The compaction would otherwise make it
   * unusable, and a start would read every record. Kubernetes compacts to the revision of its previous compaction, so
   * the index then stays usable at all times.
   */
  async saveBeforeCompaction(isUrgent: () => boolean): Promise<void> {
    const { replica, clock, minRecords, knownDamage } = this.#options;
    const isDamaged = knownDamage.lastDamagedRevision > 0;
    const cooldownMs = replica.machine.mvcc.records < minRecords ? SMALL_INDEX.cooldownMs : COOLDOWN_MS;
    if (!isDamaged && clock.monotonicMs() < this.#lastSaveForCompactionMs + cooldownMs) return;
    this.#isUrgent = isUrgent;
    await this.#running;
    const { records, savedRevision, currentRevision } = replica.machine.mvcc;
    const isWorthSaving = records >= minRecords * SMALL_INDEX.minFraction || isDamaged;
    if (isWorthSaving && savedRevision < currentRevision && !this.#running && !this.#isStopped) this.#start();
    await this.#running;
    this.#isUrgent = undefined;
    this.#lastSaveForCompactionMs = clock.monotonicMs();
  }

  /** Stops saving, but first saves the index if the next start depends on it. Call it before the flusher stops. */
  async stop(): Promise<void> {
    if (this.#isNeededToStart) await this.#running;
    if (this.#isNeededToStart && !this.#running) this.#start();
    if (this.#isNeededToStart) await this.#running;
    this.#isStopped = true;
  }

  get #isNeededToStart(): boolean {
    const { lastDamagedRevision } = this.#options.knownDamage;
    const { savedRevision, isSavedIndexObsolete, currentRevision } = this.#options.replica.machine.mvcc;
    if (lastDamagedRevision === 0) return false;
    return isSavedIndexObsolete || savedRevision < Math.min(lastDamagedRevision, currentRevision);
  }

  #isDue(): boolean {
    const { replica, clock, minRecords } = this.#options;
    const { unsavedRecords, records, isSavedIndexObsolete, compactionJobs } = replica.machine.mvcc;
    if (compactionJobs.length > 0) return false;
    if (this.#isNeededToStart) return clock.monotonicMs() >= this.#lastSaveMs + URGENT_COOLDOWN_MS;
    if (records < minRecords) return false;
    const needsCooldown = this.#lastOutcome === "aborted" || (isSavedIndexObsolete && this.#lastOutcome !== undefined);
    if (needsCooldown && clock.monotonicMs() < this.#lastSaveMs + COOLDOWN_MS) return false;
    return isSavedIndexObsolete || unsavedRecords >= Math.max(minRecords / 4, records * MAX_UNSAVED_FRACTION);
  }

  #start(): void {
    this.#running = this.#save().then(
      (outcome) => {
        this.#running = undefined;
        this.#lastOutcome = outcome;
        this.#lastSaveMs = this.#options.clock.monotonicMs();
      },
      (error: unknown) => {
        if (!this.#isStopped) this.#options.onFailure(error);
      },
    );
  }

  /**
   * Saves the index. Aborts if a compaction has begun to drop versions, if the disk is nearly full, if a snapshot
   * replaces the state, if the previous header is unreadable, or if the member stops.
   */
  async #save(): Promise<Outcome> {
    const { machine, store } = this.#options.replica;
    const { cleanedRevision, compactionJobs } = machine.mvcc;
    const isInvalid = (): boolean =>
      this.#isStopped || this.#options.replica.machine !== machine || machine.mvcc.cleanedRevision !== cleanedRevision;
    if (compactionJobs.some((job) => job.isResumed || job.revision === cleanedRevision)) return "aborted";
    try {
      return await this.#write(machine, store, isInvalid);
    } catch (error) {
      // The store is closed when another one replaces it.
      if (!isInvalid() && !isUnreadable(error)) throw error;
      return "aborted";
    }
  }

  async #write({ mvcc, lessor }: StateMachine, store: Store, isInvalid: () => boolean): Promise<Outcome> {
    const { flusher, workQueue, clock, logger, minRecords } = this.#options;
    const startMs = clock.monotonicMs();
    const { currentRevision: revision, cleanedRevision, unsavedRecords, records } = mvcc;
    const previous = await readSavedIndexHeader(store);
    const isAppend =
      previous !== undefined && canAppendTo(previous, { cleanedRevision, unsavedRecords, records }, minRecords);
    const base = isAppend ? previous : emptyHead(previous, cleanedRevision);
    let { pages } = base;
    const pace = paceBesideRequests(this.#options, () => this.#isUrgent?.() === true);
    for (const page of buildPages(mvcc.index, lessor, base.revision, revision)) {
      if (page) {
        if (!(await store.hasFreeSpace(page.length))) return "aborted";
        await store.write([{ key: pageKey(base.place, pages++), value: page }], { sync: true });
      } else await workQueue.nextAtPace(pace);
      if (isInvalid()) return "aborted";
    }
    // The pages hold each key's current lease, which may be newer than `revision`. Flush first, so that the store is at
    // least as recent as the pages.
    await flusher.flush();
    if (isInvalid()) return "aborted";
    const head = { ...base, pages, revision, records: isAppend ? base.records + unsavedRecords : records };
    await store.write([savedIndexHeaderRow(head)], { sync: true });
    mvcc.onIndexSaved(revision, unsavedRecords);
    if (isAppend) return "added";
    await store.write([...stalePageDeletions(head, previous)], { sync: true });
    const took = `${(clock.monotonicMs() - startMs).toFixed(1)}ms`;
    logger.info("saved the key index", { revision, pages, took });
    return "saved";
  }
}

/**
 * Checks whether new pages can be appended to the saved index. A full save is needed instead after a compaction beyond
 * the saved revision, because that compaction has dropped versions that were never saved. A full save is also needed if
 * startup would have to read too many compacted or appended versions.
 */
function canAppendTo(
  head: SavedIndexHeader,
  current: Pick<Mvcc, "cleanedRevision" | "unsavedRecords" | "records">,
  minRecords: number,
): boolean {
  const sizeClass = (records: number): number =>
    Math.max(0, Math.ceil(Math.log(records / (LARGE_INDEX_FACTOR * minRecords)) / Math.log(FULL_SAVE_GROWTH)));
  return (
    sizeClass(head.records + current.unsavedRecords) === sizeClass(head.records) &&
    current.cleanedRevision <= head.revision &&
    head.records + current.unsavedRecords <= current.records * MAX_SAVED_RECORDS_RATIO
  );
}

/**
 * Yields deletions for the pages of the previous index, and for pages that an earlier index left in the new index's
 * location.
 */
function* stalePageDeletions(
  { place: location, pages }: SavedIndexHeader,
  previous: SavedIndexHeader | undefined,
): Generator<StoreOperation> {
  if (!previous) return;
  for (let page = 0; page < previous.pages; page++) yield { key: pageKey(previous.place, page), value: undefined };
  for (let page = pages; page < previous.otherPages; page++) yield { key: pageKey(location, page), value: undefined };
}
