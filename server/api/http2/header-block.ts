import { ConnectionError, ErrorCode } from "./error-code.ts";

/**
 * A header block that spans several frames. No other frame may arrive on the connection until the block is complete.
 */
export class HeaderBlock {
  readonly streamId: number;
  readonly isEnd: boolean;
  readonly #maxBytes: number;
  /**
   * The bytes received so far. They are kept in one buffer rather than in a list of parts, because even an empty part
   * would use about a hundred bytes.
   */
  #bytes = new Uint8Array(0);
  #length = 0;

  constructor(streamId: number, isEnd: boolean, maxBytes: number) {
    this.streamId = streamId;
    this.isEnd = isEnd;
    this.#maxBytes = maxBytes;
  }

  get length(): number {
    return this.#length;
  }

  add(part: Uint8Array): void {
    this.#length += part.length;
    if (this.#length > this.#maxBytes) throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "header list too large");
    if (this.#length > this.#bytes.length) {
      const larger = new Uint8Array(this.#length + (this.#bytes.length >> 1));
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    this.#bytes.set(part, this.#length - part.length);
  }

  toBytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }
}
