/** Reads a stream of chunks in pieces whose sizes the caller chooses. */
export class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  /** The unread part of the current chunk. */
  #unread: Uint8Array = new Uint8Array();

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Fills the buffer with the next bytes. Returns their number, which is lower only at the end of the stream. */
  async readInto(buffer: Uint8Array): Promise<number> {
    let filled = 0;
    while (filled < buffer.length) {
      if (this.#unread.length === 0) {
        const next = await this.#chunks.next();
        if (next.done === true) break;
        this.#unread = next.value;
      }
      const piece = this.#unread.subarray(0, buffer.length - filled);
      buffer.set(piece, filled);
      filled += piece.length;
      this.#unread = this.#unread.subarray(piece.length);
    }
    return filled;
  }

  /** Yields the rest of the stream. */
  async *remainingChunks(): AsyncGenerator<Uint8Array> {
    yield this.#unread;
    for (let next = await this.#chunks.next(); next.done !== true; next = await this.#chunks.next()) yield next.value;
  }
}
