import { assert } from "../../lib/base/assert.ts";
import { borrowBuffer, releaseBuffer, narrowBorrowedBuffer } from "../../lib/base/buffer-pool.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { WireReader, WireWriter } from "../../lib/proto/wire.ts";
import { SLICE_BYTES, writeRecords } from "./wire-response.ts";

/** The tag of a record in a range response. */
export const KVS_TAG = 0x12;
/** The space before and after the records. It holds a response's header, or its `more` and `count` fields. */
const MARGIN_BYTES = 64;

/**
 * Holds the records of a large response as encoded fields in one pooled buffer. Each record is copied in as it is
 * fetched, and can then be garbage collected immediately. If the records were kept until the last one arrived, they
 * would reach V8's old generation. A member that serves list requests would then spend most of its time on garbage
 * collection.
 */
export class RangeResponseBuffer {
  length: number;
  /** The number of records that have been added. */
  count = 0;
  #writer: WireWriter | undefined;

  /** Allocates space for records whose fields have this total length. */
  constructor(length: number) {
    this.length = length;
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
    this.count += records.length;
    return writeRecords(this.#requireWriter(), KVS_TAG, records);
  }

  /** Returns the writer with which the caller must write the next record, which has this length. */
  beginRecord(length: number): WireWriter {
    this.count++;
    const writer = this.#requireWriter();
    writer.byte(KVS_TAG);
    writer.varint(length);
    return writer;
  }

  /** Returns a function that drops the records that are added from now on. */
  checkpoint(): () => void {
    const [{ count }, { position }] = [this, this.#requireWriter()];
    return () => {
      this.count = count;
      this.#requireWriter().position = position;
    };
  }

  /** Gives up the space that the records have not filled. */
  trim(): void {
    this.length = Math.min(this.length, this.#requireWriter().position - MARGIN_BYTES);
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
