/** The length of the sequence number and the type, which LevelDB appends to a key in its tables and its manifest. */
export const KEY_SUFFIX_BYTES = 8;

/** Reads the fields of LevelDB's encodings (util/coding.h). Beyond the end it returns zeros and empty arrays. */
export class LeveldbCursor {
  readonly #bytes: Uint8Array;
  #position = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isDone(): boolean {
    return this.#position >= this.#bytes.length;
  }

  get position(): number {
    return this.#position;
  }

  varint(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.#bytes[this.#position++] ?? 0;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  }

  /** Returns a view of the next bytes. By default, a varint before them gives their number. */
  bytes(length = this.varint()): Uint8Array {
    return this.#bytes.subarray(this.#position, (this.#position += length));
  }

  /** Moves past the bytes that `bytes` would return. */
  skip(length = this.varint()): void {
    this.#position += length;
  }
}
