import { crc32c } from "../../base/crc32c.ts";

/** LevelDB's log comes in blocks; no record's part crosses their borders. */
export const LOG_BLOCK_BYTES = 32 * 1024;
/** Checksum, length and type of a part. */
const HEADER_BYTES = 7;
/** A record that is whole in one part, and the first part of a longer one. */
const [FULL, FIRST, LAST] = [1, 2, 4];
const MASK_DELTA = 0xa282ead8;

/**
 * Checks LevelDB's own write-ahead log, and distinguishes corruption from a torn last batch. LevelDB skips what it
 * cannot read and continues with the next block, which would silently lose the batches in between. Batches are synced
 * one by one, so a crash can damage only the last. A batch that starts in a block after the damage therefore proves
 * corruption.
 */
export class LogInspector {
  #blockCount = 0;
  #damageOffset: number | undefined;
  #hasGap = false;

  /** Where the damage is, if later batches are there; undefined while the log is fit to be read. */
  get gapOffset(): number | undefined {
    return this.#hasGap ? this.#damageOffset : undefined;
  }

  /** The next block; only the last may be short. */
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
