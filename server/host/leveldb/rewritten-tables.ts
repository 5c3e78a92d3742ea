import { stat } from "node:fs/promises";
import { AUTH, bucketKey, bucketRange, KEY_PREFIX, META } from "../../backend/buckets.ts";
import { overlaps, type DamagedRows } from "../../backend/damaged-rows.ts";
import { decodeRevision } from "../../backend/revision.ts";
import type { RowStore, StoreOperation } from "../../backend/store.ts";
import { readUint64 } from "../../backend/uint64.ts";
import { must } from "../../base/assert.ts";
import { byteString, type ByteString } from "../../base/byte-string.ts";
import { compareBytes, equalBytes } from "../../base/bytes.ts";
import type { Damage } from "../../ports/damage-error.ts";
import { KEPT_TABLE_SUFFIX } from "./damaged-rows-file.ts";
import { KEY_SUFFIX_BYTES } from "./leveldb-cursor.ts";
import { blockEntries } from "./leveldb-table.ts";
import { operationOf, readTableRows, type CorrectedBlock, type TableEntry, type TableRows } from "./read-table-rows.ts";

const AUTH_REVISION_KEY = bucketKey("auth", AUTH.revision);
const USER_AND_ROLE_PREFIXES = new Set([bucketRange("authUsers").from[0], bucketRange("authRoles").from[0]]);

/** A row that LevelDB has not copied, because a flipped bit changed its key. */
interface MissedRow extends StoreOperation {
  readonly value: Uint8Array;
  readonly damage: Damage;
  readonly sequence: bigint;
  /** The revision of the users and roles in the row's table. */
  readonly authRevision: number;
  /** Whether a live table has a later write of the row. */
  isReplaced: boolean;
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
  readonly #missed: MissedRow[] = [];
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
    const real =
      wrong && equalBytes(wrong.value, entry[1]) ? wrong.trueValue && ([entry[0], wrong.trueValue] as const) : entry;
    for (const row of real ? this.#missed : [])
      row.isReplaced ||= equalBytes(row.key, operationOf(entry).key) && sequenceOf(entry) > row.sequence;
    return real;
  }

  /**
   * Writes the missed rows to the copy of the live tables, and returns the rows that stay lost. LevelDB may have dropped
   * the deletion of a missed row. A record that a compaction may have deleted therefore stays lost, and so does a user or
   * a role if any of those has changed since. A deleted row of another kind, such as a lease, can come back without harm.
   */
  async restoreMissedRows(copy: RowStore): Promise<readonly DamagedRows[]> {
    const lost = [...this.#lost];
    const [compactionRow, authRevisionRow, ...rows] = await copy.getMany([
      bucketKey("meta", META.scheduledCompactRevision),
      AUTH_REVISION_KEY,
      ...this.#missed.map(({ key }) => key),
    ]);
    const compactedRevision = (compactionRow && decodeRevision(compactionRow)?.main) ?? 0;
    for (const [index, { key, value, damage, authRevision, isReplaced }] of this.#missed.entries()) {
      const isRecord = key[0] === KEY_PREFIX;
      if (isReplaced || (isRecord && rows[index])) continue;
      const mayBeDeleted = isRecord
        ? must(decodeRevision(key, 1)).main <= compactedRevision
        : USER_AND_ROLE_PREFIXES.has(key[0]) && authRevisionOf(authRevisionRow) > authRevision;
      if (mayBeDeleted) lost.push({ damage, first: key, last: key, doubtfulValue: value });
      else await copy.write([{ key, value }], { sync: false });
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
    const authRevision = authRevisionOf(newestValue(kept, AUTH_REVISION_KEY));
    for (const [internalKey, entry] of real) {
      const { key, value } = operationOf(entry);
      // LevelDB takes an invented entry for a newer version of the real one with the same key.
      const isShadowed = invented.some((other) => equalBytes(other.key, key));
      if (seen.has(internalKey) && !isShadowed) continue;
      // It may then have dropped later writes too. A record has none, and the auth revision shows those of a user or role.
      if (!value || (isShadowed && key[0] !== KEY_PREFIX && !USER_AND_ROLE_PREFIXES.has(key[0]))) return false;
      const newest = newestValue(kept, key);
      if (newest && equalBytes(newest, value))
        this.#missed.push({ key, value, damage, sequence: sequenceOf(entry), authRevision, isReplaced: false });
    }
    return true;
  }
}

function newestValue({ operations }: TableRows, key: Uint8Array): Uint8Array | undefined {
  return operations.find((operation) => equalBytes(operation.key, key))?.value;
}

function authRevisionOf(row: Uint8Array | undefined): number {
  return row ? readUint64(row) : 0;
}

/** LevelDB's suffix is little-endian, and has the entry's type in its lowest byte. */
function sequenceOf([key]: TableEntry): bigint {
  return new DataView(key.buffer, key.byteOffset).getBigUint64(key.length - KEY_SUFFIX_BYTES, true) >> 8n;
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
