import { bucketRange, KEY_PREFIX } from "../backend/buckets.ts";
import { damageOfRow, type KeyBounds } from "../backend/damaged-rows.ts";
import { firstRows, forEachRow } from "../backend/read-ahead.ts";
import { retryAbortedScan } from "../backend/scan-aborted-error.ts";
import type { LookupOptions, RowStore, StoreOperation, StoreRange, StoreRow, StoreScan } from "../backend/store.ts";
import type { VerifyRange, VerifyStep } from "../backend/verification.ts";
import { byteString, bytesOf, type ByteString } from "../../lib/base/byte-string.ts";
import { DamageError, unlessUnreadable, type Damage } from "../../lib/ports/damage-error.ts";
import { storeClosedError } from "../../lib/ports/disk-error.ts";
import { addChecksums } from "./add-checksums.ts";
import { checkedBatch } from "./checked-batch.ts";
import { CheckedScan, WRONG_ROW, type CheckedView } from "./checked-scan.ts";
import { AFTER_RECORDS, GroupEditor, type GroupLimits } from "./group-editor.ts";
import { verifiedValue } from "./row-checksum.ts";
import { findGroup, firstGroups, GROUPS_END, groupOperation, rootOperation, type RowGroups } from "./row-groups.ts";
import { Pins } from "../../lib/base/pins.ts";
import { LargeMap } from "../../lib/base/large-map.ts";
import { lowerBound } from "../../lib/base/sorted-array.ts";

/** A lookup of this many keys goes to the store below in two halves, so that one is read while the other is verified. */
const MIN_SPLIT_KEYS = 256;

const RECORDS = bucketRange("key");
const OTHER_ROWS: readonly StoreRange[] = [
  { from: Uint8Array.of(), to: RECORDS.from },
  { from: bytesOf(AFTER_RECORDS), to: undefined },
];

export interface CheckedRowsOptions {
  /** The store's folder, which a finding names because a row does not tell its file. */
  readonly folder: string;
  readonly limits: GroupLimits;
  readonly nextIteration: () => Promise<void>;
  readonly onDamage: ((error: DamageError) => void) | undefined;
  /** Gets the bounds of rows without checksums after a scan has read them, and rejects if any of them may be wrong. */
  readonly verifyUnchecked?: ((bounds: KeyBounds) => Promise<void>) | undefined;
  /** Whether the store below is empty, without groups, and is discarded unless a synced write completes it. */
  readonly isImport?: boolean | undefined;
}

/** Gives a store without groups its first ones. Any rows that it has stay unchecked until they are migrated. */
export async function writeFirstGroups(rows: RowStore, isEmpty: boolean): Promise<RowGroups> {
  const groups = firstGroups(isEmpty);
  await rows.write(allDigests(groups), { sync: true });
  return groups;
}

/** Checks whether a range of a store has any row. */
export async function hasRows(rows: Pick<RowStore, "scan">, range: StoreRange): Promise<boolean> {
  return (await firstRows(rows, range, 1, 1)).length > 0;
}

/**
 * A row store that returns what was written to it, or fails with a DamageError, whatever the store below returns.
 *
 * Each row has a checksum. That cannot show a row that is missing, outdated or brought back from a deletion, so the keys
 * are also divided into groups, whose digests are written in the same batch as the rows and kept in memory.
 */
export class CheckedRows implements RowStore {
  /** Each open scan holds a pin, because it must remember every row that a migration rewrites. */
  readonly scanPins = new Pins();
  readonly #rows: RowStore;
  readonly #options: CheckedRowsOptions;
  #groups: RowGroups;
  /** The batch that the store below is writing. No one can tell whether a read of that store sees it yet. */
  #commit: { readonly groups: RowGroups; readonly ended: Promise<unknown> } | undefined;
  #lastChange: Promise<unknown> = Promise.resolve();
  /**
   * Whether the next record begins a group. That is so after a start and after damage, so that a start from the saved
   * index, which reads only the later records, does not depend on a damaged group.
   */
  #beginsGroup = true;
  /** An import stores no digest before its first synced write, because LevelDB rewrites tables that overlap. */
  #defersDigests: boolean;
  #isClosed = false;

  constructor(rows: RowStore, groups: RowGroups, options: CheckedRowsOptions) {
    this.#rows = rows;
    this.#groups = groups;
    this.#options = options;
    this.#defersDigests = options.isImport ?? false;
  }

  /** Whether some rows of an older format still lack their checksums. */
  get hasUncheckedRows(): boolean {
    return !this.#groups.isComplete;
  }

  async getMany(keys: readonly Uint8Array[], options?: LookupOptions): Promise<readonly (Uint8Array | undefined)[]> {
    if (keys.length < MIN_SPLIT_KEYS) return this.#lookUp(keys, options);
    const halves = [keys.slice(0, keys.length >> 1), keys.slice(keys.length >> 1)];
    const [first = [], second = []] = await Promise.all(halves.map((half) => this.#lookUp(half, options)));
    return first.concat(second);
  }

  async #lookUp(keys: readonly Uint8Array[], options?: LookupOptions): Promise<readonly (Uint8Array | undefined)[]> {
    const groups = this.#groups;
    const rows = await this.#rows.getMany(keys);
    const unproven: ByteString[] = [];
    const values = keys.map((key, index) => {
      const row = rows[index];
      if (!groups.isComplete && !isChecked(groups, key)) return row;
      if (key[0] !== KEY_PREFIX || (!row && options?.trustsMisses !== true)) return void unproven.push(byteString(key));
      return row && (verifiedValue(key, row) ?? this.#fail(key));
    });
    const latest = this.#commit?.groups ?? this.#groups;
    if (!groups.isComplete && keys.some((key) => isChecked(groups, key) !== isChecked(latest, key))) {
      // The migration may have added checksums to these rows before the lookup.
      await this.#commit?.ended;
      return this.#lookUp(keys, options);
    }
    if (unproven.length === 0) return values;
    const found = await this.#findByScans(unproven);
    return keys.map((key, index) => values[index] ?? found.get(byteString(key)));
  }

  write(operations: readonly StoreOperation[], { sync }: { readonly sync: boolean }): Promise<void> {
    return this.#change(sync, async (editor) => {
      const first = operations.find(({ key, value }) => value && key[0] === KEY_PREFIX)?.key;
      if (first && this.#beginsGroup && (await this.#isAfterAllRecords(first, editor))) {
        editor.beginGroup(byteString(first));
        this.#beginsGroup = false;
      }
      return checkedBatch(operations, { rows: this.#rows, editor, nextIteration: this.#options.nextIteration });
    });
  }

  /** Adds checksums to the first unchecked rows, and returns their size. Nothing changes if they may be wrong. */
  async migrateNextRows(): Promise<{ readonly count: number; readonly bytes: number }> {
    let size = { count: 0, bytes: 0 };
    await this.#change(true, async (editor) => {
      const batch = await addChecksums(this.#view(), editor, this.#options.limits.stepRows);
      size = {
        count: batch.length,
        bytes: batch.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0),
      };
      return batch;
    });
    return size;
  }

  scan(range: StoreRange): StoreScan {
    const open = (): StoreScan => new CheckedScan(this.#view(), range);
    // The next batch takes longer to reach the store below than this callback does to run.
    const opened = this.#commit ? this.#commit.ended.then(open) : Promise.resolve(open());
    const unpin = this.scanPins.pin();
    return {
      next: async (...limits) => (await opened).next(...limits),
      rewind: (from) => void opened.then((scan) => scan.rewind(from)).catch(() => undefined),
      close: () => opened.then((scan) => scan.close()).finally(unpin),
    };
  }

  compact(range: StoreRange): Promise<void> {
    return this.#rows.compact(range);
  }

  hasFreeSpace(bytes: number): Promise<boolean> {
    return this.#rows.hasFreeSpace(bytes);
  }

  sizeOnDisk(): Promise<number> {
    return this.#rows.sizeOnDisk();
  }

  /** Verifies the store below, and then all rows but the records, which the caller reads with their value files. */
  async *verify(range: VerifyRange): AsyncGenerator<VerifyStep> {
    let position = range.from ?? { part: "tables", at: 0 };
    let isIntact = position.part === "tables";
    for await (const step of this.#rows.verify(range)) {
      isIntact &&= step.damage.length === 0;
      ({ position } = step);
      yield step;
    }
    // A scan that stayed open while the caller paces the steps would have to remember every change.
    for (const rows of isIntact ? OTHER_ROWS : []) yield { position, bytes: await this.#readAll(rows), damage: [] };
  }

  findLostFiles(): Promise<readonly Damage[]> {
    return this.#rows.findLostFiles();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#lastChange;
    await this.#rows.close();
  }

  #view(): CheckedView {
    const { folder, verifyUnchecked } = this.#options;
    return { rows: this.#rows, groups: this.#groups, folder, verifyUnchecked, onDamage: this.#onScanDamage };
  }

  /** Builds and writes a batch after all earlier ones. */
  #change(sync: boolean, build: (editor: GroupEditor) => Promise<StoreOperation[]>): Promise<void> {
    if (this.#isClosed) return Promise.reject(storeClosedError("write", this.#options.folder));
    const result = this.#lastChange.then(async () => {
      const editor = new GroupEditor(this.#groups, this.#options.limits);
      let batch = await build(editor);
      const groups = editor.finish(this.#defersDigests ? [] : batch);
      if (sync && this.#defersDigests) {
        batch = batch.concat(allDigests(groups));
        this.#defersDigests = false;
      }
      const written = this.#rows
        .write(batch, { sync })
        .then(() => void (this.#groups = groups))
        .finally(() => (this.#commit = undefined));
      this.#commit = { groups, ended: written.catch(() => undefined) };
      await written;
    });
    this.#lastChange = result.catch(() => undefined);
    return result;
  }

  /** New records get checksums from the beginning of a migration, which would otherwise never catch up with them. */
  async #isAfterAllRecords(key: Uint8Array, editor: GroupEditor): Promise<boolean> {
    const { list } = this.#groups;
    const last = list[findGroup(list, AFTER_RECORDS)];
    if (last?.isChecked !== false) return editor.canAppend(key);
    if (byteString(key) < last.from) return false;
    return (await hasRows(this.#rows, { ...RECORDS, from: key }).catch(unlessUnreadable)) === false;
  }

  /** Only a digest proves that a row is missing, or that it is the newest one. Each group is read once. */
  async #findByScans(keys: readonly ByteString[]): Promise<LargeMap<Uint8Array>> {
    const { list } = this.#groups;
    const found = new LargeMap<Uint8Array>();
    const sorted = keys.filter((key) => key < GROUPS_END).toSorted();
    const visit = ([key, value]: StoreRow): void => {
      const name = byteString(key);
      if (sorted[lowerBound(sorted, name)] === name) found.set(name, value);
    };
    for (const near of Map.groupBy(sorted, (key) => findGroup(list, key)).values()) {
      const range = { from: bytesOf(near[0] as ByteString), to: bytesOf(`${near.at(-1) as ByteString}\0`) };
      await retryAbortedScan(() => forEachRow(this, range, visit));
    }
    return found;
  }

  async #readAll(range: StoreRange): Promise<number> {
    let bytes = 0;
    await retryAbortedScan(() => forEachRow(this, range, ([key, value]) => void (bytes += key.length + value.length)));
    return bytes;
  }

  readonly #onScanDamage = (damage: Damage): Error => this.#report(new DamageError("scan", damage));

  #fail(key: Uint8Array): never {
    throw this.#report(new DamageError("read", damageOfRow({ file: this.#options.folder, reason: WRONG_ROW }, key)));
  }

  #report(error: DamageError): DamageError {
    this.#beginsGroup = true;
    if (!this.#isClosed) this.#options.onDamage?.(error);
    return error;
  }
}

function allDigests(groups: RowGroups): StoreOperation[] {
  return [...groups.list.map((group) => groupOperation(group.from, group)), rootOperation(groups)];
}

function isChecked({ list }: RowGroups, key: Uint8Array): boolean {
  return list[findGroup(list, byteString(key))]?.isChecked === true;
}
