import type { CopiedRows, DamagedRows } from "../../backend/damaged-rows.ts";
import type { StoreOperation } from "../../backend/store.ts";
import { equalBytes } from "../../base/bytes.ts";
import { correctFlippedBit } from "../../base/flipped-bit.ts";
import type { Damage } from "../../ports/damage-error.ts";
import { KEY_SUFFIX_BYTES } from "./leveldb-cursor.ts";
import type { TableFile } from "./leveldb-manifest.ts";
import { blockEntries, readTable } from "./leveldb-table.ts";

/** The type of a put, in a key's suffix and in a batch. The other type is a deletion. */
export const PUT = 1;
/**
 * Up to this size, at most one in 8,000 blocks with wider damage looks as if it had one flipped bit. A larger block
 * consists mostly of its last row, which is not trusted after a correction.
 */
const MAX_TRUSTED_BLOCK_BYTES = 64 * 1024;

/** An entry of a table. Its key ends with LevelDB's suffix. */
export type TableEntry = readonly [key: Uint8Array, value: Uint8Array];

/** A block in which one bit was corrected. */
export interface CorrectedBlock {
  readonly damage: Damage;
  readonly before: Uint8Array;
  readonly after: Uint8Array;
  /** False for the table's index. */
  hasRows: boolean;
}

/** What can be read of a table. */
export interface TableRows extends CopiedRows {
  /** The newest operation on each key. */
  readonly operations: readonly StoreOperation[];
  readonly correctedBlocks: readonly CorrectedBlock[];
}

/** Reads a table's rows, and corrects single flipped bits. `map` may replace an entry, or drop it. */
export async function readTableRows(
  table: TableFile,
  map: (entry: TableEntry) => TableEntry | undefined = (entry) => entry,
): Promise<TableRows> {
  const correctedBlocks: CorrectedBlock[] = [];
  const repair = (bytes: Uint8Array, crc: number, damage: Damage): boolean => {
    // The checksum also covers the byte after the block.
    const before = new Uint8Array(bytes.subarray(0, -1));
    const isCorrected = correctFlippedBit(bytes, crc);
    if (isCorrected) correctedBlocks.push({ damage, before, after: bytes.subarray(0, -1), hasRows: false });
    return isCorrected;
  };
  const operations: StoreOperation[] = [];
  const lost: DamagedRows[] = [];
  for await (const { blocks, damaged } of readTable(table, { skipsFilter: true, repair })) {
    lost.push(...damaged);
    for (const block of blocks) {
      for (const stored of blockEntries(block)) {
        const entry = map(stored);
        const [operation, previous] = [entry && operationOf(entry), operations.at(-1)];
        if (operation && !(previous && equalBytes(previous.key, operation.key))) operations.push(operation);
      }
      const corrected = correctedBlocks.find(
        ({ after }) => after.buffer === block.buffer && after.byteOffset === block.byteOffset,
      );
      if (corrected) corrected.hasRows = true;
      const row = operations.at(-1);
      if (corrected && block.length >= MAX_TRUSTED_BLOCK_BYTES && row?.value)
        lost.push({ damage: corrected.damage, first: row.key, last: row.key, doubtfulValue: row.value });
    }
  }
  // The versions of a key can span two blocks, and the newest may have been in the damaged one.
  const trusted = operations.filter(({ key }) => !lost.some(({ last }) => equalBytes(last, key)));
  const corrected = correctedBlocks
    .map(({ damage }) => damage)
    .filter((one) => !lost.some(({ damage }) => damage === one));
  return { operations: trusted, lost, corrected, correctedBlocks };
}

export function operationOf([internalKey, value]: TableEntry): StoreOperation {
  const key = internalKey.subarray(0, -KEY_SUFFIX_BYTES);
  return { key, value: internalKey[key.length] === PUT ? value : undefined };
}
