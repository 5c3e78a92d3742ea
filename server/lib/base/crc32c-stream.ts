import { crc32c } from "./crc32c.ts";

const BUFFER_BYTES = 16 * 1024;
/** A longer part is not copied, because it is worth a native call of its own. */
const MAX_COPIED_BYTES = 2048;

/**
 * The CRC-32C of many parts. It gathers short parts in a buffer, because copying one and a share of a native call cost a
 * fifth of computing its checksum in JavaScript.
 */
export class Crc32cStream {
  readonly #buffer = new Uint8Array(BUFFER_BYTES);
  #used = 0;
  #crc = 0;

  add(bytes: Uint8Array): void {
    if (bytes.length > MAX_COPIED_BYTES || this.#used + bytes.length > BUFFER_BYTES) {
      this.value = crc32c(bytes, this.value);
      return;
    }
    this.#buffer.set(bytes, this.#used);
    this.#used += bytes.length;
  }

  /** The checksum of everything so far. */
  get value(): number {
    this.#crc = crc32c(this.#buffer, this.#crc, 0, this.#used);
    this.#used = 0;
    return this.#crc;
  }

  set value(crc: number) {
    this.#crc = crc;
    this.#used = 0;
  }
}
