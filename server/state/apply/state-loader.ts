import type { Index, Revision, Term } from "../../lib/base/ids.ts";
import { runToCompletion, type Slices } from "../../lib/base/slices.ts";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import type { ConfState } from "../../lib/proto/raft-message.ts";
import { KEY_PREFIX, META, PRIVATE_ROWS, splitBucketKey } from "../../storage/backend/buckets.ts";
import type { AnyBucket } from "../../storage/backend/buckets.ts";
import { parseConfState } from "../../storage/backend/conf-state-json.ts";
import type { SizeAccounting } from "../../storage/backend/size-accounting.ts";
import { readUint64 } from "../../storage/backend/uint64.ts";
import type { Mvcc } from "../mvcc/mvcc.ts";
import type { MvccLoader } from "../mvcc/mvcc-loader.ts";
import { decodeRevision } from "../../storage/backend/revision.ts";
import { ATTACHED_KEY_BYTES } from "../lease/lease-memory.ts";
import type { Lessor } from "../lease/lessor.ts";
import type { AuthStore } from "../auth/auth-store.ts";
import type { Membership } from "../cluster/membership.ts";
import type { StorageVersion } from "../cluster/storage-version.ts";
import type { Alarms } from "./alarms.ts";
import type { AppliedTerms } from "./applied-terms.ts";
import type { FailedEntries } from "./failed-entries.ts";
import type { IndexMemory } from "./index-memory.ts";

/** The Raft position and configuration that were recovered from a store. */
export interface RecoveredState {
  /** The consistent index, or 0 if the store has none. */
  readonly index: Index;
  readonly term: Term;
  readonly confState: ConfState | undefined;
}

/** The components that the rows are loaded into. */
export interface LoadTargets {
  readonly mvcc: Mvcc;
  readonly lessor: Lessor;
  readonly membership: Membership;
  readonly storageVersion: StorageVersion;
  readonly alarms: Alarms;
  readonly auth: AuthStore;
  readonly sizes: SizeAccounting;
  readonly failedEntries: FailedEntries;
  readonly terms: AppliedTerms;
  readonly indexMemory: IndexMemory;
}

/**
 * The maximum number of times that `checkMemory` packs the index during one load. Packing rebuilds the index in its
 * smallest layout to free memory. It visits the whole index, so it must not be repeated indefinitely.
 */
const MAX_EARLY_PACKINGS = 8;

/**
 * Called when loading is complete. `writtenDbSize` is the database size recorded in the store, or 0 if there is none.
 */
type OnFinish = (recovered: RecoveredState, writtenDbSize: number) => void;

/** Loads all rows of a store into an empty state. The rows must arrive with their store keys, in key order. */
export class StateLoader {
  readonly #targets: LoadTargets;
  readonly #keyLoader: MvccLoader;
  readonly #meta = new Map<string, Uint8Array>();
  readonly #onFinish: OnFinish;
  #dbSize = 0;
  #earlyPackingCount = 0;

  constructor(targets: LoadTargets, onFinish: OnFinish) {
    this.#targets = targets;
    this.#keyLoader = targets.mvcc.loader();
    this.#onFinish = onFinish;
  }

  loadRow(storeKey: Uint8Array, value: Uint8Array): void {
    // Fast path: nearly all rows are key-value records, which are read without splitting the store key.
    if (storeKey[0] === KEY_PREFIX) return this.#keyLoader.row(storeKey, 1, value);
    const { bucket, key } = splitBucketKey(storeKey);
    this.loadBucketRow(bucket, key, value);
  }

  /**
   * Loads a page of the saved index, which is a persisted copy of the key index. All pages must be loaded before the
   * records that are newer than the saved index.
   */
  loadIndexPage(page: Uint8Array): void {
    this.#keyLoader.loadIndexPage(page);
  }

  /**
   * Throws if the rows loaded so far do not fit in memory, but first tries to free some. A saved index may hold
   * versions that the finished compaction at `compactedRevision` has deleted, so those versions are dropped. The index
   * is then packed, up to `MAX_EARLY_PACKINGS` times per load.
   */
  checkMemory(compactedRevision: Revision): void {
    const { indexMemory } = this.#targets;
    const pendingBytes = this.#keyLoader.leases.size * ATTACHED_KEY_BYTES;
    if (indexMemory.loadedDataFits(pendingBytes)) return;
    this.#keyLoader.compact(compactedRevision);
    if (this.#earlyPackingCount++ < MAX_EARLY_PACKINGS) runToCompletion(this.#keyLoader.pack());
    indexMemory.checkLoadedDataFits(pendingBytes);
  }

  /** Loads a row that is identified by its bucket and key, as in a snapshot. */
  loadBucketRow(bucket: AnyBucket, key: Uint8Array, value: Uint8Array): void {
    const { lessor, membership, alarms, auth, failedEntries } = this.#targets;
    switch (bucket) {
      case "key":
        return this.#keyLoader.row(key, 0, value);
      case "lease":
        return lessor.load(value);
      case "members":
      case "members_removed":
      case "cluster":
        return membership.load(bucket, key, value);
      case "alarm":
        return alarms.load(key);
      case "meta":
        this.#meta.set(decodeUtf8(key), value);
        return;
      case "private":
        if (decodeUtf8(key) === decodeUtf8(PRIVATE_ROWS.dbSize)) this.#dbSize = readUint64(value);
        else if (decodeUtf8(key) === decodeUtf8(PRIVATE_ROWS.failedEntries)) failedEntries.load(value);
        else if (decodeUtf8(key) === decodeUtf8(PRIVATE_ROWS.divergedAt)) failedEntries.loadDivergence(value);
        else if (decodeUtf8(key) === decodeUtf8(PRIVATE_ROWS.terms)) this.#targets.terms.load(value);
        else if (decodeUtf8(key) === decodeUtf8(PRIVATE_ROWS.memoryAlarm))
          this.#targets.indexMemory.loadCausedNoSpaceAlarm();
        return;
      case "auth":
      case "authRoles":
      case "authUsers":
        return auth.load(bucket, key, value);
    }
  }

  /**
   * Completes the load. Call it after the last row. If index pages were loaded, `saved` gives the saved index's
   * revision and the last compaction that it includes.
   */
  *finish(saved?: { readonly revision: Revision; readonly compactRevision: Revision }): Slices<RecoveredState> {
    const { mvcc, lessor, auth, sizes, storageVersion } = this.#targets;
    auth.finishLoading();
    const finishedRevision = this.#compactRevision(META.finishedCompactRevision);
    if (saved && finishedRevision > saved.compactRevision) this.#keyLoader.compact(finishedRevision);
    yield* this.#keyLoader.pack();
    mvcc.restore({
      lastRevision: this.#keyLoader.lastRevision,
      scheduledCompactRevision: this.#compactRevision(META.scheduledCompactRevision),
      finishedCompactRevision: finishedRevision,
      unsavedRecords: this.#keyLoader.rows,
      savedRevision: saved?.revision ?? 0,
    });
    sizes.restore(this.#dbSize);
    for (const [key, lease] of this.#keyLoader.leases) {
      lessor.attach(key, lease);
      this.#targets.indexMemory.checkLoadedDataFits(0);
    }
    const confState = this.#metaRow(META.confState);
    const version = this.#metaRow(META.storageVersion);
    if (version) storageVersion.load(decodeUtf8(version));
    const recovered: RecoveredState = {
      index: this.#metaCounter(META.consistentIndex),
      term: this.#metaCounter(META.term),
      confState: confState && parseConfState(confState),
    };
    this.#targets.terms.finishLoading(recovered);
    this.#onFinish(recovered, this.#dbSize);
    return recovered;
  }

  #metaRow(name: Uint8Array): Uint8Array | undefined {
    return this.#meta.get(decodeUtf8(name));
  }

  #metaCounter(name: Uint8Array): number {
    const row = this.#metaRow(name);
    return row ? readUint64(row) : 0;
  }

  #compactRevision(name: Uint8Array): Revision {
    const row = this.#metaRow(name);
    return (row && decodeRevision(row)?.main) ?? -1;
  }
}
