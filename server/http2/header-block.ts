import { concatBytes } from "../base/bytes.ts";
import { ConnectionError, ErrorCode } from "./error-code.ts";

/** A header block that takes more than one frame; nothing else may come on the connection before it is whole. */
export class HeaderBlock {
  readonly streamId: number;
  readonly isEnd: boolean;
  readonly #maxBytes: number;
  readonly #parts: Uint8Array[] = [];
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
    // A copy: the chunks that the parts are in may be much larger.
    this.#parts.push(part.slice());
  }

  whole(): Uint8Array {
    return concatBytes(this.#parts);
  }
}
