import { damageOfRow } from "../backend/damaged-rows.ts";
import type { StoreRow } from "../backend/store.ts";
import { decodePointer, type ValuePointer } from "../backend/value-pointer.ts";
import { crc32c } from "../../lib/base/crc32c.ts";
import { DamageError, type Damage } from "../../lib/ports/damage-error.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { valueFilePath, type ValueFileOptions } from "./value-file-options.ts";

/** A lookup merges only reads that nearly touch, because its caller may keep the records and with them the gaps. */
export const LOOKUP_GAP_BYTES = 512;
/** A scan also reads over several dead records, because a disk is much faster at a few large reads. */
export const SCAN_GAP_BYTES = 32 * 1024;

/** One read, which covers the records of one or more pointers. */
interface MergedRead {
  readonly file: number;
  readonly path: string;
  readonly position: number;
  length: number;
  /** The positions of those pointers in the caller's list. */
  readonly indexes: number[];
}

interface ReadRecords {
  /** An element is undefined if its record could not be read. */
  readonly records: readonly (Uint8Array | undefined)[];
  readonly findDamage: (rowKeyOf: (index: number) => Uint8Array) => readonly Damage[];
}

/** Reads records from value files and verifies their checksums. */
export class ValueReader {
  readonly #options: ValueFileOptions;
  /** The path of each file that has been read, because building a path costs as much as reading a cached record. */
  readonly #paths = new Map<number, string>();
  #isClosed = false;

  constructor(options: ValueFileOptions) {
    this.#options = options;
  }

  /**
   * Returns the records in the order of the pointers. Records that are at most `maxGapBytes` apart share one read. The
   * caller must keep the files from being deleted. `rowKeyOf` returns the store key of a pointer's row, for an error.
   */
  async read(
    pointers: readonly ValuePointer[],
    maxGapBytes: number,
    rowKeyOf: (index: number) => Uint8Array,
  ): Promise<readonly Uint8Array[]> {
    try {
      const { records, findDamage } = await this.#readRecords(pointers, maxGapBytes);
      const [damage] = records.includes(undefined) ? findDamage(rowKeyOf) : [];
      if (damage) throw new DamageError("read", damage, pointers.length === 1 ? pointers[0]?.crc : undefined);
      return records as readonly Uint8Array[];
    } catch (error) {
      // Reads are expected to fail once the store has closed.
      if (!this.#isClosed) this.#options.onFailure?.(error);
      throw error;
    }
  }

  /** Returns the damage to the records that these rows point to. Unlike `read`, it reports no failure of the store. */
  async verify(rows: readonly StoreRow[]): Promise<readonly Damage[]> {
    const pointers = rows.map(([, value]) => decodePointer(value));
    const { findDamage } = await this.#readRecords(pointers, SCAN_GAP_BYTES);
    return findDamage((index) => (rows[index] as StoreRow)[0]);
  }

  async #readRecords(pointers: readonly ValuePointer[], maxGapBytes: number): Promise<ReadRecords> {
    const reads = this.#mergeReads(pointers, maxGapBytes);
    let records: readonly (Uint8Array | undefined)[];
    let missingPath: string | undefined;
    try {
      records = extractRecords(pointers, reads, await this.#options.rangeReader.read(reads));
    } catch (error) {
      if (!(error instanceof DiskError && error.code === "ENOENT")) throw error;
      records = pointers.map(() => undefined);
      missingPath = error.path;
    }
    const findDamage: ReadRecords["findDamage"] = (rowKeyOf) =>
      pointers.flatMap(({ file: number, offset }, index) => {
        const file = this.#path(number);
        if (records[index] || (missingPath !== undefined && missingPath !== file)) return [];
        const state = missingPath === undefined ? `corrupt at offset ${String(offset)}` : "missing";
        return [damageOfRow({ file, reason: `the value file is ${state}` }, rowKeyOf(index))];
      });
    return { records, findDamage };
  }

  closeFile(file: number): Promise<void> {
    this.#paths.delete(file);
    return this.#options.rangeReader.closeFile(valueFilePath(this.#options.folder, file));
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#options.rangeReader.close();
  }

  #mergeReads(pointers: readonly ValuePointer[], maxGapBytes: number): readonly MergedRead[] {
    const at = (index: number): ValuePointer => pointers[index] as ValuePointer;
    const order = pointers
      .map((_, index) => index)
      .toSorted((a, b) => at(a).file - at(b).file || at(a).offset - at(b).offset);
    const reads: MergedRead[] = [];
    let last: MergedRead | undefined;
    for (const index of order) {
      const { file, offset, length } = at(index);
      if (last?.file === file && offset <= last.position + last.length + maxGapBytes) {
        last.length = Math.max(last.length, offset + length - last.position);
        last.indexes.push(index);
      } else {
        last = { file, path: this.#path(file), position: offset, length, indexes: [index] };
        reads.push(last);
      }
    }
    return reads;
  }

  #path(file: number): string {
    let path = this.#paths.get(file);
    if (path === undefined) this.#paths.set(file, (path = valueFilePath(this.#options.folder, file)));
    return path;
  }
}

/** Returns the records in the order of the pointers, with undefined for each that does not match its checksum. */
function extractRecords(
  pointers: readonly ValuePointer[],
  reads: readonly MergedRead[],
  contents: readonly Uint8Array[],
): readonly (Uint8Array | undefined)[] {
  const records = Array.from<Uint8Array | undefined>({ length: pointers.length });
  for (const [readIndex, { position, indexes }] of reads.entries()) {
    const bytes = contents[readIndex] as Uint8Array;
    for (const index of indexes) {
      const { offset, length, crc } = pointers[index] as ValuePointer;
      const record = bytes.subarray(offset - position, offset - position + length);
      if (record.length === length && crc32c(record) === crc) records[index] = record;
    }
  }
  return records;
}
