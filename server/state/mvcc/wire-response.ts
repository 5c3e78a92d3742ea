import { toBinary, type DescMessage } from "@bufbuild/protobuf";
import { assert } from "../../lib/base/assert.ts";
import { borrowBuffer } from "../../lib/base/buffer-pool.ts";
import { runToCompletion, type Slices } from "../../lib/base/slices.ts";
import { lengthDelimitedSize, WireWriter } from "../../lib/proto/wire.ts";
import { TINY_BYTES } from "../../lib/memory/client-limits.ts";
import type { Fetching } from "./fetching.ts";

/** The maximum number of records written between two pauses. */
const SLICE_RECORDS = 2000;
/** The number of response bytes written between two pauses. */
export const SLICE_BYTES = 2 * 1024 * 1024;

/**
 * A response that encodes itself. A stored record is identical to the encoded KeyValue, so a response of any size is
 * assembled from unmodified records, in time slices. The response's header must be complete before the response is
 * encoded.
 */
export abstract class WireResponse {
  #encoded: Uint8Array | undefined;

  /** Computes how many bytes `writeTo` will write. */
  abstract measure(): Slices<number>;
  abstract writeTo(writer: WireWriter): Slices<void>;

  /** The size of the encoded message. Read it before `takeEncoded`, and for a large response after `encode`. */
  get byteLength(): number {
    return this.#encoded?.length ?? runToCompletion(this.measure());
  }

  /**
   * Returns the encoded message. The caller owns the buffer and may return it to the pool with `releaseBuffer`. A large
   * response cannot be read afterwards.
   */
  takeEncoded(): Uint8Array {
    const encoded = this.#encoded ?? this.encodeAtOnce();
    this.#encoded = undefined;
    this.release();
    return encoded;
  }

  /** Returns any pooled buffers to the pool. Call it once the response has been sent. */
  release(): void {}

  /** Returns the encoded message if it can be completed in memory that the response already holds. */
  protected encodeInPlace(): Uint8Array | undefined {
    return undefined;
  }

  protected encodeAtOnce(): Uint8Array {
    return runToCompletion(this.#write(runToCompletion(this.measure())));
  }

  /**
   * Encodes the message in time slices. For a large message, it first yields the message's size, so that the caller can
   * wait until the memory budget for responses allows that many bytes. If `isInPlace` is set, a large range response is
   * completed in its existing buffer, and needs no memory for a copy.
   */
  *encode(isInPlace = false): Fetching<void> {
    this.#encoded = isInPlace ? this.encodeInPlace() : undefined;
    if (this.#encoded) return;
    const length = yield* this.measure();
    if (length > TINY_BYTES) yield length;
    this.#encoded = yield* this.#write(length);
  }

  *#write(length: number): Slices<Uint8Array> {
    const writer = new WireWriter(borrowBuffer(length));
    yield* this.writeTo(writer);
    assert(writer.position === length, "a response has its computed length");
    return writer.buffer;
  }
}

/** Returns an encoder that uses a WireResponse's own encoding, and the protobuf schema for other responses. */
export function wireResponseEncoder(schema: DescMessage): (response: unknown) => Uint8Array {
  return (response) =>
    response instanceof WireResponse ? response.takeEncoded() : toBinary(schema, response as never);
}

/** Returns the encoded size of the records, each as a separate field. */
export function recordsSize(records: readonly Uint8Array[]): number {
  let size = 0;
  for (const { length } of records) size += lengthDelimitedSize(length);
  return size;
}

/** Writes each record as a field with the given tag. */
export function* writeRecords(writer: WireWriter, tag: number, records: readonly Uint8Array[]): Slices<void> {
  let sliceStart = writer.position;
  let sliceRecords = 0;
  for (const record of records) {
    writer.byte(tag);
    writer.bytes(record);
    if (++sliceRecords < SLICE_RECORDS && writer.position - sliceStart < SLICE_BYTES) continue;
    yield;
    sliceStart = writer.position;
    sliceRecords = 0;
  }
}
