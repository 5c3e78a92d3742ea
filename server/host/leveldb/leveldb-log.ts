import { crc32c } from "../../base/crc32c.ts";

/** LevelDB's log consists of blocks of this size. A record fragment never crosses a block boundary. */
export const LOG_BLOCK_BYTES = 32 * 1024;
/** The size of a fragment's header: checksum, length and type. */
const HEADER_BYTES = 7;
/** Fragment types: a complete record, and the first and the last fragment of a longer one. */
const [FULL, FIRST, LAST] = [1, 2, 4];
/** The constant that LevelDB adds to a rotated CRC before storing it (kMaskDelta). */
const MASK_DELTA = 0xa282ead8;

/**
 * Checks LevelDB's own write-ahead log, and distinguishes corruption from a partially written last batch. LevelDB skips
 * unreadable data and continues with the next block, which would silently lose the batches in between. Batches are
 * synced one by one, so a crash can damage only the last batch. A batch that starts in a block after the damage
 * therefore proves corruption.
 */
export class LogInspector {
  #blockCount = 0;
  #damageOffset: number | undefined;
  #hasGap = false;

  /** The offset of the damage if later batches follow it. Undefined as long as the log is safe to read. */
  get gapOffset(): number | undefined {
    return this.#hasGap ? this.#damageOffset : undefined;
  }

  /** Checks the next block. Only the last block may be short. */
  addBlock(bytes: Uint8Array): void {
    const start = this.#blockCount++ * LOG_BLOCK_BYTES;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let offset = 0; offset + HEADER_BYTES <= bytes.length;) {
      const end = offset + HEADER_BYTES + view.getUint16(offset + 4, true);
      const type = view.getUint8(offset + 6);
      const isIntact =
        end <= bytes.length && type >= FULL && type <= LAST && hasValidChecksum(view, bytes, offset, end);
      if (!isIntact) {
        this.#damageOffset ??= start + offset;
        return;
      }
      if (this.#damageOffset !== undefined && type <= FIRST) this.#hasGap = true;
      offset = end;
    }
  }
}

function hasValidChecksum(view: DataView, bytes: Uint8Array, offset: number, end: number): boolean {
  const crc = crc32c(bytes, 0, offset + HEADER_BYTES - 1, end);
  const masked = (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
  return masked === view.getUint32(offset, true);
}
