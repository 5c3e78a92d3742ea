import { concatBytes } from "../../lib/base/bytes.ts";
import { crc32c } from "../../lib/base/crc32c.ts";
import { nodeDisk } from "../disk/node-disk.ts";

/** LevelDB's log consists of blocks of this size. A record fragment never crosses a block boundary. */
export const LOG_BLOCK_BYTES = 32 * 1024;
/** The size of a fragment's header: checksum, length and type. */
const HEADER_BYTES = 7;
/** Fragment types: a complete record, and the first, a middle and the last fragment of a longer one. */
const [FULL, FIRST, MIDDLE, LAST] = [1, 2, 3, 4];
/** The constant that LevelDB adds to a rotated CRC before storing it (kMaskDelta). */
const MASK_DELTA = 0xa282ead8;

/**
 * Reads a file in LevelDB's log format, which its write-ahead log and its manifest have. It distinguishes corruption
 * from a partially written last batch. LevelDB skips unreadable data and continues with the next block, which would
 * silently lose the batches in between. Batches are synced one by one, so a crash can damage only the last batch. A
 * batch that starts in a block after the damage therefore proves corruption.
 */
export class LogInspector {
  #blockCount = 0;
  #fragments: Uint8Array[] = [];
  #damageOffset: number | undefined;
  #mismatchOffset: number | undefined;
  #hasGap = false;

  /** Whether everything so far belongs to complete fragments with the right checksums. */
  get isIntact(): boolean {
    return this.#damageOffset === undefined;
  }

  /** The offset of the damage if later batches follow it. Undefined as long as the log is safe to read. */
  get gapOffset(): number | undefined {
    return this.#hasGap ? this.#damageOffset : undefined;
  }

  /** The offset of the first fragment that is complete and has a wrong checksum. LevelDB refuses such a manifest. */
  get mismatchOffset(): number | undefined {
    return this.#mismatchOffset;
  }

  /** Reads a file, and yields the records that each block completes. It yields no record that follows damage. */
  async *read(path: string): AsyncGenerator<readonly Uint8Array[]> {
    const file = await nodeDisk.open(path, "read");
    try {
      for (let isLast = false; !isLast && !this.#hasGap;) {
        const block = await file.read(this.#blockCount * LOG_BLOCK_BYTES, LOG_BLOCK_BYTES);
        isLast = block.length < LOG_BLOCK_BYTES;
        yield this.#addBlock(block);
      }
    } finally {
      await file.close();
    }
  }

  #addBlock(bytes: Uint8Array): readonly Uint8Array[] {
    const start = this.#blockCount++ * LOG_BLOCK_BYTES;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const records: Uint8Array[] = [];
    for (let offset = 0; offset + HEADER_BYTES <= bytes.length;) {
      const end = offset + HEADER_BYTES + view.getUint16(offset + 4, true);
      const type = view.getUint8(offset + 6);
      const isComplete = end <= bytes.length && type >= FULL && type <= LAST;
      if (!isComplete || crc32c(bytes, 0, offset + HEADER_BYTES - 1, end) !== unmask(view.getUint32(offset, true))) {
        this.#damageOffset ??= start + offset;
        if (isComplete) this.#mismatchOffset ??= start + offset;
        break;
      }
      if (this.#damageOffset === undefined) {
        const fragment = bytes.subarray(offset + HEADER_BYTES, end);
        if (type === FULL) records.push(fragment);
        else this.#fragments.push(fragment);
        if (type === LAST) records.push(concatBytes(this.#fragments.splice(0)));
      } else if (type <= FIRST) this.#hasGap = true;
      offset = end;
    }
    return records;
  }
}

/** Encodes a record for a log that has `offset` bytes so far. */
export function encodeLogRecord(record: Uint8Array, offset = 0): Uint8Array {
  const parts: Uint8Array[] = [];
  let space = LOG_BLOCK_BYTES - (offset % LOG_BLOCK_BYTES);
  if (space < HEADER_BYTES) {
    parts.push(new Uint8Array(space));
    space = LOG_BLOCK_BYTES;
  }
  for (let from = 0, isFirst = true; isFirst || from < record.length; isFirst = false, space = LOG_BLOCK_BYTES) {
    const fragment = record.subarray(from, (from += space - HEADER_BYTES));
    const isLast = from >= record.length;
    const type = isFirst ? (isLast ? FULL : FIRST) : isLast ? LAST : MIDDLE;
    const header = new DataView(new ArrayBuffer(HEADER_BYTES));
    header.setUint32(0, mask(crc32c(fragment, crc32c(Uint8Array.of(type)))), true);
    header.setUint16(4, fragment.length, true);
    header.setUint8(6, type);
    parts.push(new Uint8Array(header.buffer), fragment);
  }
  return concatBytes(parts);
}

function mask(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
}

/** Returns the CRC-32C that a checksum in one of LevelDB's files stands for. */
export function unmask(stored: number): number {
  const rotated = (stored - MASK_DELTA) >>> 0;
  return ((rotated >>> 17) | (rotated << 15)) >>> 0;
}
