import type { DamagedRows, KeyBounds } from "../backend/damaged-rows.ts";
import { VERIFY_STEP_BYTES } from "../backend/verification.ts";
import { compareBytes, concatBytes, equalBytes } from "../../lib/base/bytes.ts";
import { crc32c } from "../../lib/base/crc32c.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";
import type { DiskFile } from "../../lib/ports/disk.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { KEY_SUFFIX_BYTES, LeveldbCursor } from "./leveldb-cursor.ts";
import { unmask } from "./leveldb-log.ts";
import type { TableFile } from "./leveldb-manifest.ts";

/** The footer holds the handles of the meta index and of the index, and ends with `MAGIC`. */
const FOOTER_BYTES = 48;
const MAGIC = Uint8Array.of(0x57, 0xfb, 0x80, 0x8b, 0x24, 0x75, 0x47, 0xdb);
/** A block is followed by its compression type and its checksum. The checksum also covers the type. */
const TRAILER_BYTES = 5;
const CHECKSUM_BYTES = 4;

/** Damage to a table, with the damaged block of rows if it is limited to one. */
export interface DamagedBlock extends DamagedRows {
  readonly block?: Uint8Array;
}

/** A run of blocks from a table. */
export interface TableChunk {
  readonly bytes: number;
  /** The intact blocks of rows. `blockEntries` decodes them. */
  readonly blocks: readonly Uint8Array[];
  readonly damaged: readonly DamagedBlock[];
}

export interface TableReadOptions {
  /** Whether to skip the filter, which only speeds up lookups. */
  readonly skipsFilter?: boolean;
  /** May change a block that does not match its checksum, so that it does. Returns whether it succeeded. */
  readonly repair?: (bytes: Uint8Array, crc: number, damage: Damage) => boolean;
}

interface BlockHandle {
  readonly offset: number;
  readonly length: number;
}

/**
 * Reads a table and verifies the checksum of every block (doc/table_format.md). leveldown cannot do that: it passes
 * neither `verify_checksums` nor `paranoid_checks` to LevelDB. The store never compresses, so neither does this reader.
 */
export async function* readTable(table: TableFile, options: TableReadOptions = {}): AsyncGenerator<TableChunk> {
  const file = await nodeDisk.open(table.path, "read").catch((error: unknown) => {
    if (!(error instanceof DiskError && error.code === "ENOENT")) throw error;
  });
  if (!file) return yield unreadableTable(table, "the table is missing");
  try {
    const size = await file.size();
    if (size < table.sizeBytes)
      return yield unreadableTable(table, `the table has ${String(size)} of its ${String(table.sizeBytes)} bytes`);
    yield* new TableReader(file, table, options).chunks();
  } finally {
    await file.close();
  }
}

/** Yields the keys and values of a block in order. In a block of rows, each key ends with LevelDB's suffix. */
export function* blockEntries(block: Uint8Array): Generator<readonly [key: Uint8Array, value: Uint8Array]> {
  const cursor = new LeveldbCursor(block.subarray(0, endOfEntries(block)));
  for (let key: Uint8Array = new Uint8Array(); !cursor.isDone;) {
    const [shared, unshared, valueLength] = [cursor.varint(), cursor.varint(), cursor.varint()];
    const rest = cursor.bytes(unshared);
    key = shared === 0 ? rest : concatBytes([key.subarray(0, shared), rest]);
    yield [key, cursor.bytes(valueLength)];
  }
}

/** Returns the offsets at which LevelDB begins to decode a block: the first for a scan, and any of them for a seek. */
export function restartPoints(block: Uint8Array): readonly number[] {
  const points: number[] = [];
  for (let at = endOfEntries(block); at >= 0 && at < block.length - 4; at += 4) points.push(readFixed32(block, at));
  return points;
}

/** A block ends with its restart points and their count, of 4 bytes each. A damaged count can make the result negative. */
function endOfEntries(block: Uint8Array): number {
  return block.length - 4 * (readFixed32(block, block.length - 4) + 1);
}

class TableReader {
  readonly #file: DiskFile;
  readonly #table: TableFile;
  readonly #options: TableReadOptions;

  constructor(file: DiskFile, table: TableFile, options: TableReadOptions) {
    this.#file = file;
    this.#table = table;
    this.#options = options;
  }

  async *chunks(): AsyncGenerator<TableChunk> {
    const table = this.#table;
    const footer = await this.#file.read(table.sizeBytes - FOOTER_BYTES, FOOTER_BYTES);
    const cursor = new LeveldbCursor(footer);
    const [metaIndex, indexHandle] = [readHandle(cursor), readHandle(cursor)];
    const index = await this.#readBlock(indexHandle);
    if (!index) return yield unreadableTable(table, "the table's index does not match its checksum");
    if (this.#options.skipsFilter !== true) {
      if (!equalBytes(footer.subarray(-MAGIC.length), MAGIC) || !(await this.#isFilterIntact(metaIndex)))
        return yield unreadableTable(table, "the table's filter or footer is corrupt");
    }
    let run: (BlockHandle & KeyBounds)[] = [];
    let { first } = table;
    // An index key is at least the last key of its block, and at most the first key of the next one.
    for (const [key, value] of blockEntries(index)) {
      const bound = key.subarray(0, -KEY_SUFFIX_BYTES);
      const last = compareBytes(bound, table.last) < 0 ? bound : table.last;
      const handle = readHandle(new LeveldbCursor(value));
      const block = { ...handle, first, last };
      first = last;
      run.push(block);
      if (handle.offset + handle.length - (run[0]?.offset ?? 0) < VERIFY_STEP_BYTES) continue;
      yield await this.#readRun(run);
      run = [];
    }
    if (run.length > 0) yield await this.#readRun(run);
  }

  async #isFilterIntact(metaIndex: BlockHandle): Promise<boolean> {
    const block = await this.#readBlock(metaIndex);
    if (!block) return false;
    for (const [, value] of blockEntries(block))
      if (!(await this.#readBlock(readHandle(new LeveldbCursor(value))))) return false;
    return true;
  }

  async #readRun(run: readonly (BlockHandle & KeyBounds)[]): Promise<TableChunk> {
    const start = run[0]?.offset ?? 0;
    const bytes = await this.#file.read(
      start,
      run.reduce((sum, { length }) => sum + length + TRAILER_BYTES, 0),
    );
    const blocks: Uint8Array[] = [];
    const damaged: DamagedBlock[] = [];
    for (const { offset, length, first, last } of run) {
      const rest = bytes.subarray(offset - start);
      const block = this.#verify(rest, { offset, length });
      if (block) blocks.push(block);
      else damaged.push({ damage: this.#mismatch(offset), first, last, block: rest.subarray(0, length) });
    }
    return { bytes: bytes.length, blocks, damaged };
  }

  async #readBlock(handle: BlockHandle): Promise<Uint8Array | undefined> {
    // A handle from a damaged footer may be any number.
    if (!(handle.offset + handle.length + TRAILER_BYTES <= this.#table.sizeBytes)) return undefined;
    return this.#verify(await this.#file.read(handle.offset, handle.length + TRAILER_BYTES), handle);
  }

  /** Returns the block with which the bytes begin, or undefined if it is damaged. */
  #verify(bytes: Uint8Array, { offset, length }: BlockHandle): Uint8Array | undefined {
    if (bytes.length < length + TRAILER_BYTES) return undefined;
    const covered = bytes.subarray(0, length + TRAILER_BYTES - CHECKSUM_BYTES);
    const crc = unmask(readFixed32(bytes, covered.length));
    const isIntact = crc32c(covered) === crc || this.#options.repair?.(covered, crc, this.#mismatch(offset)) === true;
    return isIntact ? bytes.subarray(0, length) : undefined;
  }

  #mismatch(offset: number): Damage {
    return { file: this.#table.path, reason: `a block does not match its checksum at offset ${String(offset)}` };
  }
}

function unreadableTable({ path, first, last }: TableFile, reason: string): TableChunk {
  return { bytes: 0, blocks: [], damaged: [{ damage: { file: path, reason }, first, last }] };
}

function readHandle(cursor: LeveldbCursor): BlockHandle {
  return { offset: cursor.varint(), length: cursor.varint() };
}

function readFixed32(bytes: Uint8Array, position: number): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(position, true);
}
