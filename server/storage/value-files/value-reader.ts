import { must } from "../../lib/base/assert.ts";
import { combineCrc32c, crc32c } from "../../lib/base/crc32c.ts";
import { DamageError, type Damage } from "../../lib/ports/damage-error.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import type { FileRanges } from "../../lib/ports/range-reader.ts";
import type { Pointers } from "../backend/pointers.ts";
import { valueFilePath, type ValueFileOptions } from "./value-file-options.ts";

/** A lookup merges only reads that nearly touch, because its caller may keep the records and with them the gaps. */
export const LOOKUP_GAP_BYTES = 512;
/** A scan also reads over dead records, because a disk is much faster at a few large reads. */
export const SCAN_GAP_BYTES = 8 * 1024;

/** What the value files hold for a list of pointers. */
export interface ReadRecords {
  /** The bytes for each pointer. They are zeros where a file is missing or too short. */
  readonly records: readonly Uint8Array[];
  /** The findings, by the positions of the pointers whose bytes are wrong. */
  readonly damage: ReadonlyMap<number, Damage>;
}

/** Reads records from value files and verifies their checksums. The caller must keep the files from being deleted. */
export class ValueReader {
  readonly #options: Pick<ValueFileOptions, "folder" | "rangeReader" | "onFailure">;
  /** The path of each file that has been read, because building a path costs as much as reading a cached record. */
  readonly #paths = new Map<number, string>();
  #isClosed = false;

  constructor(options: Pick<ValueFileOptions, "folder" | "rangeReader" | "onFailure">) {
    this.#options = options;
  }

  /** Returns the records in the order of the pointers. Records that are at most `maxGapBytes` apart share one read. */
  async read(pointers: Pointers, maxGapBytes: number): Promise<readonly Uint8Array[]> {
    try {
      const { records, damage } = await this.inspect(pointers, maxGapBytes);
      if (damage.size === 0) return records;
      const knowsCrc = pointers.count === 1 && !pointers.isDamaged(0);
      throw new DamageError("read", must(damage.values().next().value), knowsCrc ? pointers.crc(0) : undefined);
    } catch (error) {
      // Reads are expected to fail once the store has closed.
      if (!this.#isClosed) this.#options.onFailure?.(error);
      throw error;
    }
  }

  /** Like `read`, but returns the damage, and reports no failure of the store. */
  async inspect(pointers: Pointers, maxGapBytes: number, missing: readonly string[] = []): Promise<ReadRecords> {
    const isMissing = (index: number): boolean =>
      missing.length > 0 && missing.includes(this.path(pointers.file(index)));
    const plan = mergeReads(pointers, maxGapBytes, (index) => pointers.length(index) > 0 && !isMissing(index));
    const { ranges, starts } = plan;
    let bytes: Uint8Array;
    try {
      bytes = await this.#options.rangeReader.read(ranges, this.path);
    } catch (error) {
      if (!(error instanceof DiskError && error.code === "ENOENT") || missing.includes(error.path)) throw error;
      return this.inspect(pointers, maxGapBytes, [...missing, error.path]);
    }
    const { buffer, byteOffset } = bytes;
    const isIntact = plan.order.length === pointers.count && matchesAll(pointers, plan, bytes);
    const records: Uint8Array[] = [];
    const damage = new Map<number, Damage>();
    for (let index = 0; index < pointers.count; index++) {
      const length = pointers.length(index);
      const record = isMissing(index)
        ? new Uint8Array(length)
        : new Uint8Array(buffer, byteOffset + (starts[index] as number), length);
      records.push(record);
      if ((!isIntact && crc32c(record) !== pointers.crc(index)) || pointers.isDamaged(index))
        damage.set(index, this.damageOf(pointers, index, isMissing(index)));
    }
    return { records, damage };
  }

  /** Describes the damage to one record. */
  damageOf(pointers: Pointers, index: number, isFileMissing = false): Damage {
    const state = isFileMissing ? "missing" : `corrupt at offset ${String(pointers.offset(index))}`;
    const reason = pointers.isDamaged(index)
      ? "the record was damaged before the store's migration"
      : `the value file is ${state}`;
    return {
      file: this.path(pointers.file(index)),
      reason,
      revision: pointers.main(index),
      subRevision: pointers.sub(index),
    };
  }

  readonly path = (file: number): string =>
    this.#paths.getOrInsertComputed(file, () => valueFilePath(this.#options.folder, file));

  closeFile(file: number): Promise<void> {
    this.#paths.delete(file);
    return this.#options.rangeReader.closeFile(valueFilePath(this.#options.folder, file));
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#options.rangeReader.close();
  }
}

/** The reads that cover some records. */
interface ReadPlan {
  readonly ranges: FileRanges;
  /** Where each record begins in the bytes of the ranges. */
  readonly starts: readonly number[];
  /** The positions of the pointers, in the order of those bytes. */
  readonly order: readonly number[];
}

/**
 * Verifies all records with one checksum, because a call for each costs more than reading it. It clears the bytes between
 * the records, so that the checksums in the pointers add up to that of all bytes.
 */
function matchesAll(pointers: Pointers, { starts, order }: ReadPlan, bytes: Uint8Array): boolean {
  let [crc, end] = [0, 0];
  for (const index of order) {
    const start = starts[index] as number;
    // A record has been requested twice.
    if (start < end) return false;
    if (start > end) {
      bytes.fill(0, end, start);
      crc = ~combineCrc32c(~crc, 0, start - end);
    }
    crc = combineCrc32c(crc, pointers.crc(index), pointers.length(index));
    end = start + pointers.length(index);
  }
  return crc32c(bytes) === crc;
}

function mergeReads(pointers: Pointers, maxGapBytes: number, isWanted: (index: number) => boolean): ReadPlan {
  const [order, starts, ranges]: [number[], number[], number[]] = [[], [], []];
  for (let index = 0; index < pointers.count; index++) {
    starts.push(0);
    if (isWanted(index)) order.push(index);
  }
  order.sort((a, b) => pointers.file(a) - pointers.file(b) || pointers.offset(a) - pointers.offset(b));
  let [file, position, end, start] = [-1, 0, 0, 0];
  for (const index of order) {
    const offset = pointers.offset(index);
    if (pointers.file(index) !== file || offset > end + maxGapBytes) {
      start += end - position;
      file = pointers.file(index);
      position = end = offset;
      ranges.push(file, position, 0);
    }
    end = Math.max(end, offset + pointers.length(index));
    ranges[ranges.length - 1] = end - position;
    starts[index] = start + offset - position;
  }
  return { ranges, starts, order };
}
