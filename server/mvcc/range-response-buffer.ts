import { assert } from "../base/assert.ts";
import { borrowBuffer, releaseBuffer, MAX_POOLED_BYTES, narrowBorrowedBuffer } from "../base/buffer-pool.ts";
import type { Slices } from "../base/slices.ts";
import { REVISION_BYTES } from "../backend/revision.ts";
import { lengthDelimitedSize, WireReader, WireWriter } from "../proto/wire.ts";
import type { KeyVersion } from "./key-version.ts";
import { SLICE_BYTES, writeRecords } from "./wire-response.ts";

/** More than a response's header takes, and more than its counters take. */
const MARGIN_BYTES = 64;

/**
 * The records of a large answer as its fields on the wire, in one borrowed buffer. Each is copied in as it is fetched, and is garbage at once.
 * Records that waited for the last one would reach the old generation, and a member that serves lists would do little else than collect it.
 */
export class RangeResponseBuffer {
  readonly length: number;
  readonly #tag: number;
  /** Bytes before and after the records, for the other fields of the message. */
  readonly #margin: number;
  #writer: WireWriter | undefined;

  /** With room for the records of these versions, each in a field with this tag. */
  constructor(tag: number, versions: readonly KeyVersion[]) {
    this.#tag = tag;
    this.length = versions.reduce((sum, { rowBytes }) => sum + lengthDelimitedSize(rowBytes - REVISION_BYTES), 0);
    this.#margin = this.length > MAX_POOLED_BYTES ? MARGIN_BYTES : 0;
    this.#writer = new WireWriter(borrowBuffer(this.length + 2 * this.#margin));
    this.#writer.raw(new Uint8Array(this.#margin));
  }

  /** Whether `framed` can be used. Smaller sheets are copied instead. */
  get canBeFramed(): boolean {
    return this.#margin > 0;
  }

  /** The records between these other fields, in the sheet's own memory: the largest responses need no second copy. */
  frameInPlace(before: Uint8Array, after: Uint8Array): Uint8Array {
    assert(Math.max(before.length, after.length) <= this.#margin, "the other fields fit into the margins");
    const [start, end] = [this.#margin - before.length, this.#margin + this.#recordBytes().length];
    const { buffer } = this.#requireWriter();
    buffer.set(before, start);
    buffer.set(after, end);
    return narrowBorrowedBuffer(buffer, start, end + after.length);
  }

  add(records: readonly Uint8Array[]): Slices<void> {
    return writeRecords(this.#requireWriter(), this.#tag, records);
  }

  /** Copies of the records. */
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

  /** Its buffer goes to the next answer. Nothing can be read any more. */
  release(): void {
    releaseBuffer(this.#requireWriter().buffer);
    this.#writer = undefined;
  }

  /** A borrowed buffer holds what others were told, so no byte of it may be left as it was. */
  #recordBytes(): Uint8Array {
    const { buffer, position } = this.#requireWriter();
    assert(position === this.#margin + this.length, "records are as long as the index says");
    return buffer.subarray(this.#margin, position);
  }

  #requireWriter(): WireWriter {
    assert(this.#writer !== undefined, "a response is not read after it was sent");
    return this.#writer;
  }
}
