import { AFTER_RECORDS, BEFORE_RECORDS, KEY_PREFIX, type StoreRange } from "../backend/buckets.ts";
import { damageOfRow } from "../backend/damaged-rows.ts";
import { forEachRow } from "../backend/read-ahead.ts";
import { retryAbortedScan } from "../backend/scan-aborted-error.ts";
import type { RowStore, StoreOperation, StoreRow, StoreScan } from "../backend/store.ts";
import type { VerifyRange, VerifyStep } from "../backend/verification.ts";
import { byteString, bytesOf, type ByteString } from "../../lib/base/byte-string.ts";
import { DamageError, type Damage } from "../../lib/ports/damage-error.ts";
import { storeClosedError } from "../../lib/ports/disk-error.ts";
import { checkedBatch } from "./checked-batch.ts";
import { CheckedScan, WRONG_ROW, type CheckedView } from "./checked-scan.ts";
import { verifiedValue } from "./row-checksum.ts";
import {
  findGroup,
  firstGroups,
  groupOperation,
  GROUPS_END,
  hasDigest,
  rootOperation,
  type RowGroups,
} from "./row-groups.ts";
import { LargeMap } from "../../lib/base/large-map.ts";
import { lowerBound } from "../../lib/base/sorted-array.ts";

export interface CheckedRowsOptions {
  /** The store's folder, which a finding names because a row does not tell its file. */
  readonly folder: string;
  readonly nextIteration: () => Promise<void>;
  readonly onDamage: ((error: DamageError) => void) | undefined;
}

/** Gives a new store its groups. */
export async function writeFirstGroups(rows: RowStore): Promise<RowGroups> {
  const groups = firstGroups(true);
  await rows.write([...groups.list.map(groupOperation), rootOperation(groups)], { sync: true });
  return groups;
}

/**
 * A row store that returns what was written to it, or fails with a DamageError, whatever the store below returns.
 *
 * Each row has a checksum. That cannot show a row that is missing, outdated or brought back from a deletion, so the keys
 * are also divided into groups, whose digests are written in the same batch as the rows and kept in memory.
 * Pointer rows pass through unchanged, and so do the rows of an older format that have no checksums.
 */
export class CheckedRows implements RowStore {
  readonly #rows: RowStore;
  readonly #options: CheckedRowsOptions;
  #groups: RowGroups;
  /** The batch that the store below is writing. No one can tell whether a read of that store sees it yet. */
  #commit: Promise<unknown> | undefined;
  #lastChange: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(rows: RowStore, groups: RowGroups, options: CheckedRowsOptions) {
    this.#rows = rows;
    this.#groups = groups;
    this.#options = options;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    const rows = await this.#rows.getMany(keys);
    const unproven: ByteString[] = [];
    const values = keys.map((key, index) => {
      const row = rows[index];
      if (!hasDigest(this.#groups, key)) return row;
      if (key[0] !== KEY_PREFIX || !row) return void unproven.push(byteString(key));
      return verifiedValue(key, row) ?? this.#fail(key);
    });
    if (unproven.length === 0) return values;
    const found = await this.#findByScans(unproven);
    return keys.map((key, index) => values[index] ?? found.get(byteString(key)));
  }

  /** Builds and writes a batch after all earlier ones. */
  write(operations: readonly StoreOperation[], options: { readonly sync: boolean }): Promise<void> {
    const { folder, nextIteration } = this.#options;
    if (this.#isClosed) return Promise.reject(storeClosedError("write", folder));
    const result = this.#lastChange.then(async () => {
      const { batch, groups } = await checkedBatch(operations, {
        rows: this.#rows,
        groups: this.#groups,
        nextIteration,
      });
      const written = this.#rows
        .write(batch, options)
        .then(() => void (this.#groups = groups))
        .finally(() => (this.#commit = undefined));
      this.#commit = written.catch(() => undefined);
      await written;
    });
    this.#lastChange = result.catch(() => undefined);
    return result;
  }

  scan(range: StoreRange): StoreScan {
    const open = (): StoreScan => new CheckedScan(this.#view(), range);
    // The next batch takes longer to reach the store below than this callback does to run.
    const opened = this.#commit ? this.#commit.then(open) : Promise.resolve(open());
    return {
      next: async (...limits) => (await opened).next(...limits),
      rewind: (from) => void opened.then((scan) => scan.rewind(from)).catch(() => undefined),
      close: () => opened.then((scan) => scan.close()),
    };
  }

  compact(): Promise<void> {
    return this.#rows.compact();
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
    for (const rows of isIntact ? [BEFORE_RECORDS, AFTER_RECORDS] : [])
      yield { position, bytes: await this.#readAll(rows), damage: [] };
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
    return { rows: this.#rows, groups: this.#groups, folder: this.#options.folder, onDamage: this.#onScanDamage };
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
    if (!this.#isClosed) this.#options.onDamage?.(error);
    return error;
  }
}
