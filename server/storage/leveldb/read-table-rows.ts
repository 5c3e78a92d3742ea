import type { CopiedRows, DamagedRows } from "../backend/damaged-rows.ts";
import type { StoreOperation } from "../backend/store.ts";
import { equalBytes } from "../../lib/base/bytes.ts";
import { correctFlippedBit, MAX_CORRECTED_BYTES } from "../../lib/base/flipped-bit.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";
import { KEY_SUFFIX_BYTES } from "./leveldb-cursor.ts";
import type { TableFile } from "./leveldb-manifest.ts";
import { blockEntries, readTable } from "./leveldb-table.ts";

/** The type of a put, in a key's suffix and in a batch. The other type is a deletion. */
export const PUT = 1;
/** What can be read of a table. */
export interface TableRows extends CopiedRows {
  /** The newest operation on each key. */
  readonly operations: readonly StoreOperation[];
}

/** Reads a table's rows, and corrects single flipped bits. */
export async function readTableRows(table: TableFile): Promise<TableRows> {
  const correctedBlocks: { readonly damage: Damage; readonly after: Uint8Array }[] = [];
  const repair = (bytes: Uint8Array, crc: number, damage: Damage): boolean => {
    const isCorrected = correctFlippedBit(bytes, crc);
    if (isCorrected) correctedBlocks.push({ damage, after: bytes });
    return isCorrected;
  };
  const operations: StoreOperation[] = [];
  const lost: DamagedRows[] = [];
  for await (const { blocks, damaged } of readTable(table, { skipsFilter: true, repair })) {
    lost.push(...damaged);
    for (const block of blocks) {
      for (const [internalKey, value] of blockEntries(block)) {
        const [key, previous] = [internalKey.subarray(0, -KEY_SUFFIX_BYTES), operations.at(-1)];
        if (previous && equalBytes(previous.key, key)) continue;
        operations.push({ key, value: internalKey[key.length] === PUT ? value : undefined });
      }
      const corrected = correctedBlocks.find(
        ({ after }) => after.buffer === block.buffer && after.byteOffset === block.byteOffset,
      );
      const row = operations.at(-1);
      // A larger block consists mostly of its last row, which is not trusted after a correction.
      if (corrected && block.length >= MAX_CORRECTED_BYTES && row?.value)
        lost.push({ damage: corrected.damage, first: row.key, last: row.key, doubtfulValue: row.value });
    }
  }
  // The versions of a key can span two blocks, and the newest may have been in the damaged one.
  const trusted = operations.filter(({ key }) => !lost.some(({ last }) => equalBytes(last, key)));
  const corrected = correctedBlocks
    .map(({ damage }) => damage)
    .filter((one) => !lost.some(({ damage }) => damage === one));
  return { operations: trusted, lost, corrected };
}
