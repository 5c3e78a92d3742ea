import { stat } from "node:fs/promises";
import { bucketKey, KEY_PREFIX, META } from "../../backend/buckets.ts";
import { overlaps, type DamagedRows } from "../../backend/damaged-rows.ts";
import { decodeRevision } from "../../backend/revision.ts";
import type { RowStore, StoreOperation } from "../../backend/store.ts";
import { must } from "../../base/assert.ts";
import { byteString, type ByteString } from "../../base/byte-string.ts";
import { compareBytes, equalBytes } from "../../base/bytes.ts";
import type { Damage } from "../../ports/damage-error.ts";
import { KEPT_TABLE_SUFFIX } from "./damaged-rows-file.ts";
import { blockEntries } from "./leveldb-table.ts";
import { operationOf, readTableRows, type CorrectedBlock, type TableEntry, type TableRows } from "./read-table-rows.ts";

/** A record that LevelDB has not copied, because a flipped bit changed its key. */
interface MissedRecord extends StoreOperation {
  readonly value: Uint8Array;
  readonly damage: Damage;
}

/**
 * Undoes the damage that LevelDB has copied to other tables, with the help of the damaged tables that the member kept.
 *
 * A kept table cannot simply replace the copied rows, because some of its rows have since been deleted or overwritten.
 * The comparison of a block before and after its correction shows which entries LevelDB has copied wrongly instead.
 */
export class RewrittenTables {
  readonly corrected: Damage[] = [];
  readonly #lost: DamagedRows[] = [];
  readonly #missed: MissedRecord[] = [];
  /** The wrong entries by their keys. One without a true value has a wrong key. */
  readonly #wrongEntries = new Map<
    ByteString,
    { readonly value: Uint8Array; readonly trueValue?: Uint8Array | undefined }
  >();

  /** `recorded` is the recorded damage of the tables that LevelDB has deleted. */
  static async read(recorded: readonly DamagedRows[]): Promise<RewrittenTables> {
    const tables = new RewrittenTables();
    for (const [file, rows] of Map.groupBy(recorded, ({ damage }) => damage.file)) {
      const kept = await readKeptTable(file + KEPT_TABLE_SUFFIX, rows);
      if (!kept?.correctedBlocks.every((block) => tables.#compare(block, kept))) tables.#lost.push(...rows);
      else {
        tables.#lost.push(...kept.lost.filter((lost) => rows.some((bounds) => overlaps(bounds, lost))));
        tables.corrected.push(...kept.corrected);
      }
    }
    return tables;
  }

  /** Returns the true form of an entry of a live table, or undefined if the entry was never written. */
  correct(entry: TableEntry): TableEntry | undefined {
    const wrong = this.#wrongEntries.size > 0 ? this.#wrongEntries.get(byteString(entry[0])) : undefined;
    if (!wrong || !equalBytes(wrong.value, entry[1])) return entry;
    return wrong.trueValue && [entry[0], wrong.trueValue];
  }

  /**
   * Writes the missed records to the copy of the live tables, and returns the rows that stay lost. A missed record that
   * a compaction may have deleted stays lost, because it could bring back a deleted key.
   */
  async restoreMissedRows(copy: RowStore): Promise<readonly DamagedRows[]> {
    const lost = [...this.#lost];
    const [compactionRow, ...rows] = await copy.getMany([
      bucketKey("meta", META.scheduledCompactRevision),
      ...this.#missed.map(({ key }) => key),
    ]);
    const compactedRevision = (compactionRow && decodeRevision(compactionRow)?.main) ?? 0;
    for (const [index, { key, value, damage }] of this.#missed.entries()) {
      if (rows[index]) continue;
      if (must(decodeRevision(key, 1)).main > compactedRevision) await copy.write([{ key, value }], { sync: false });
      else lost.push({ damage, first: key, last: key, doubtfulValue: value });
    }
    return lost;
  }

  /** Notes the entries of a block that LevelDB has read wrongly. Returns false if their effect cannot be undone. */
  #compare({ before, after, hasRows, damage }: CorrectedBlock, kept: TableRows): boolean {
    if (!hasRows) return false;
    const [seen, real] = [entriesByKey(before), entriesByKey(after)];
    const invented: StoreOperation[] = [];
    for (const [key, entry] of seen) {
      const trueValue = real.get(key)?.[1];
      if (trueValue && equalBytes(trueValue, entry[1])) continue;
      this.#wrongEntries.set(key, { value: entry[1], trueValue });
      if (!trueValue) invented.push(operationOf(entry));
    }
    for (const [internalKey, entry] of real) {
      const { key, value } = operationOf(entry);
      // LevelDB takes an invented entry for a newer version of the real one with the same key.
      if (seen.has(internalKey) && !invented.some((other) => equalBytes(other.key, key))) continue;
      if (!value || key[0] !== KEY_PREFIX) return false;
      const newest = kept.operations.find((operation) => equalBytes(operation.key, key))?.value;
      if (newest && equalBytes(newest, value)) this.#missed.push({ key, value, damage });
    }
    return true;
  }
}

function entriesByKey(block: Uint8Array): ReadonlyMap<ByteString, TableEntry> {
  return new Map(Array.from(blockEntries(block), (entry) => [byteString(entry[0]), entry]));
}

/** Returns undefined if the table was not kept. Only the bounds of its damaged blocks matter, so those stand for its own. */
async function readKeptTable(path: string, recorded: readonly DamagedRows[]): Promise<TableRows | undefined> {
  const stats = await stat(path).catch(() => undefined);
  const keys = recorded.flatMap(({ first, last }) => [first, last]).toSorted(compareBytes);
  const bounds = { first: must(keys[0]), last: must(keys.at(-1)) };
  return stats && readTableRows({ path, number: 0, level: 0, sizeBytes: stats.size, ...bounds });
}
