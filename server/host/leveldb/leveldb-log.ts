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
  #blocks = 0;
  #damagedAt: number | undefined;
  #isGap = false;

  /** Where the damage is, if later batches are there; undefined while the log is fit to be read. */
  get gapAt(): number | undefined {
    return this.#isGap ? this.#damagedAt : undefined;
  }

  /** The next block; only the last may be short. */
  block(bytes: Uint8Array): void {
    const start = this.#blocks++ * LOG_BLOCK_BYTES;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let at = 0; at + HEADER_BYTES <= bytes.length;) {
      const end = at + HEADER_BYTES + view.getUint16(at + 4, true);
      const type = view.getUint8(at + 6);
      const isIntact = end <= bytes.length && type >= FULL && type <= LAST && isChecked(view, bytes, at, end);
      if (!isIntact) {
        this.#damagedAt ??= start + at;
        return;
      }
      if (this.#damagedAt !== undefined && type <= FIRST) this.#isGap = true;
      at = end;
    }
  }
}

function isChecked(view: DataView, bytes: Uint8Array, at: number, end: number): boolean {
  const crc = crc32c(bytes, 0, at + HEADER_BYTES - 1, end);
  const masked = (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
  return masked === view.getUint32(at, true);
}
