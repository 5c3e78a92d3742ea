import { assert } from "../base/assert.ts";
import { borrowBuffer, releaseBuffer, narrowBorrowedBuffer } from "../base/buffer-pool.ts";
import type { Slices } from "../base/slices.ts";
import { REVISION_BYTES } from "../backend/revision.ts";
import { lengthDelimitedSize, WireReader, WireWriter } from "../proto/wire.ts";
import type { KeyVersion } from "./key-version.ts";
import { SLICE_BYTES, writeRecords } from "./wire-response.ts";

/** The space before and after the records. It holds a response's header, or its `more` and `count` fields. */
const MARGIN_BYTES = 64;

/**
 * Holds the records of a large response as encoded fields in one pooled buffer. Each record is copied in as it is
 * fetched, and can then be garbage collected immediately. If the records were kept until the last one arrived, they
 * would reach V8's old generation. A member that serves list requests would then spend most of its time on garbage
 * collection.
 */
export class RangeResponseBuffer {
  readonly length: number;
  readonly #tag: number;
  #writer: WireWriter | undefined;

  /** Allocates space for the records of these versions, each as a field with the given tag. */
  constructor(tag: number, versions: readonly KeyVersion[]) {
    this.#tag = tag;
    this.length = versions.reduce((sum, { rowBytes }) => sum + lengthDelimitedSize(rowBytes - REVISION_BYTES), 0);
    this.#writer = new WireWriter(borrowBuffer(this.length + 2 * MARGIN_BYTES));
    this.#writer.raw(new Uint8Array(MARGIN_BYTES));
  }

  /**
   * Writes the other fields into the margins and returns the complete message, so that the response needs no
   * second copy.
   */
  completeInPlace(leadingFields: Uint8Array, trailingFields: Uint8Array): Uint8Array {
    assert(
      Math.max(leadingFields.length, trailingFields.length) <= MARGIN_BYTES,
      "the other fields fit into the margins",
    );
    const [start, end] = [MARGIN_BYTES - leadingFields.length, MARGIN_BYTES + this.#recordBytes().length];
    const { buffer } = this.#requireWriter();
    buffer.set(leadingFields, start);
    buffer.set(trailingFields, end);
    return narrowBorrowedBuffer(buffer, start, end + trailingFields.length);
  }

  add(records: readonly Uint8Array[]): Slices<void> {
    return writeRecords(this.#requireWriter(), this.#tag, records);
  }

  /** Returns copies of the records. */
  records(): Uint8Array[] {
    const reader = new WireReader(new Uint8Array(this.#recordBytes()));
    const records: Uint8Array[] = [];
    while (!reader.done) {
      reader.tag();
      records.push(reader.bytes());
    }
    return records;
  }

  *writeTo(writer: WireWriter): Slices<void> {
    for (let offset = 0; offset < this.length; offset += SLICE_BYTES) {
      if (offset > 0) yield;
      writer.raw(this.#recordBytes().subarray(offset, offset + SLICE_BYTES));
    }
  }

  /** Returns the buffer to the pool. This object must not be read afterwards. */
  release(): void {
    releaseBuffer(this.#requireWriter().buffer);
    this.#writer = undefined;
  }

  /**
   * Returns the encoded records, and asserts that they fill their space. A pooled buffer holds data from other
   * responses, so every byte must be overwritten.
   */
  #recordBytes(): Uint8Array {
    const { buffer, position } = this.#requireWriter();
    assert(position === MARGIN_BYTES + this.length, "records are as long as the index says");
    return buffer.subarray(MARGIN_BYTES, position);
  }

  #requireWriter(): WireWriter {
    assert(this.#writer !== undefined, "a response is not read after it was sent");
    return this.#writer;
  }
}
