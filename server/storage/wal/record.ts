import { assert } from "../../lib/base/assert.ts";
import { crc32c } from "../../lib/base/crc32c.ts";
import type { Index, Term } from "../../lib/base/ids.ts";
import { decodeConfState, encodeConfState } from "../../lib/proto/raft-codec-snapshot.ts";
import { encodeHardState, entrySize, writeEntry } from "../../lib/proto/raft-codec.ts";
import type { ConfState, Entry, HardState } from "../../lib/proto/raft-message.ts";
import { varintSize, WireReader, WireWriter } from "../../lib/proto/wire.ts";

/**
 * The record types of etcd's WAL.
 *
 * A frame is an 8-byte length field, a record, and zero padding to a multiple of 8, so that a length field never spans
 * two sectors. The field is little-endian, and its low 56 bits hold the record's size. If there is padding, the highest
 * bit is set and the low three bits of the top byte hold the padding's size.
 *
 * A record is a walpb.Record. Field 1 is the type, field 2 the CRC-32C of the data of all records so far, and field 3
 * the data.
 */
export const RecordType = { Metadata: 1, Entry: 2, State: 3, Crc: 4, Snapshot: 5 } as const;

/** The size of the length field that precedes a record. */
export const FRAME_HEADER_BYTES = 8;

/** A marker showing that the snapshot at this log position is on disk. Only a log's initial marker has no ConfState. */
export interface WalSnapshot {
  readonly index: Index;
  readonly term: Term;
  readonly confState: ConfState | undefined;
}

/** A decoded record. */
export interface WalRecord {
  readonly type: number;
  readonly crc: number;
  readonly data: Uint8Array;
}

/**
 * The maximum size of the part of a record that precedes the data's length: the type's tag and value, the CRC's tag and
 * value, and the data's tag.
 */
const RECORD_HEADER_BYTES = 2 + 1 + 5 + 1;
const NO_DATA = new Uint8Array();
/** The maximum size of a buffer that is reused for the next batch. A large batch may grow the buffer beyond it. */
const MAX_RETAINED_BUFFER_BYTES = 4 * 1024 * 1024;
const INITIAL_BUFFER_BYTES = 64 * 1024;

/** Encodes the frames of a batch into a reusable buffer, and carries the running CRC from batch to batch. */
export class RecordWriter {
  #writer = new WireWriter(new Uint8Array(INITIAL_BUFFER_BYTES));
  #length = 0;
  #crc: number;

  constructor(crc: number) {
    this.#crc = crc;
  }

  /** The running CRC of all records so far. */
  get crc(): number {
    return this.#crc;
  }

  /** The size of the current batch in bytes. */
  get length(): number {
    return this.#length;
  }

  /** The encoded batch. It is valid until `clear` is called. */
  get bytes(): Uint8Array {
    return this.#writer.buffer.subarray(0, this.#length);
  }

  /** Begins the next batch. */
  clear(): void {
    this.#length = 0;
    if (this.#writer.buffer.length > MAX_RETAINED_BUFFER_BYTES)
      this.#writer = new WireWriter(new Uint8Array(INITIAL_BUFFER_BYTES));
  }

  entry(entry: Entry): void {
    const size = entrySize(entry);
    writeEntry(this.#beginData(size), entry);
    this.#finishRecord(RecordType.Entry, size);
  }

  hardState(state: HardState): void {
    this.#writeRecord(RecordType.State, encodeHardState(state));
  }

  metadata(metadata: Uint8Array): void {
    this.#writeRecord(RecordType.Metadata, metadata);
  }

  snapshot(snapshot: WalSnapshot): void {
    this.#writeRecord(RecordType.Snapshot, encodeWalSnapshot(snapshot));
  }

  /** Writes the CRC record that starts a segment. It carries over the running CRC from the previous segment. */
  crcRecord(): void {
    this.#reserve(FRAME_HEADER_BYTES + RECORD_HEADER_BYTES + 7);
    this.#writer.position = this.#length + FRAME_HEADER_BYTES;
    this.#writeHeader(RecordType.Crc);
    this.#finishFrame();
  }

  #writeRecord(type: number, data: Uint8Array): void {
    this.#beginData(data.length).raw(data);
    this.#finishRecord(type, data.length);
  }

  /** Positions the writer at the start of the record's data, assuming that the CRC takes its usual 5 bytes. */
  #beginData(size: number): WireWriter {
    const headerBytes = FRAME_HEADER_BYTES + RECORD_HEADER_BYTES + varintSize(size);
    this.#reserve(headerBytes + size + 7);
    this.#writer.position = this.#length + headerBytes;
    return this.#writer;
  }

  #finishRecord(type: number, size: number): void {
    const writer = this.#writer;
    const start = this.#length + FRAME_HEADER_BYTES + RECORD_HEADER_BYTES + varintSize(size);
    this.#crc = crc32c(writer.buffer, this.#crc, start, start + size);
    const shift = 5 - varintSize(this.#crc);
    if (shift > 0) writer.buffer.copyWithin(start - shift, start, start + size);
    writer.position = this.#length + FRAME_HEADER_BYTES;
    this.#writeHeader(type);
    writer.byte(0x1a);
    writer.varint(size);
    writer.position += size;
    this.#finishFrame();
  }

  #writeHeader(type: number): void {
    this.#writer.byte(0x08);
    this.#writer.byte(type);
    this.#writer.byte(0x10);
    this.#writer.varint(this.#crc);
  }

  /** Pads the record that ends at the writer's position and puts its length in front. */
  #finishFrame(): void {
    const { buffer, position } = this.#writer;
    const recordBytes = position - this.#length - FRAME_HEADER_BYTES;
    const padBytes = -recordBytes & 7;
    const frameStart = this.#length;
    // The length field is 64 bits, little-endian. Its lower half holds the record's size, and its last byte the
    // padding's size.
    for (let i = 0; i < 7; i++) buffer[frameStart + i] = i < 4 ? recordBytes >>> (8 * i) : 0;
    buffer[frameStart + 7] = padBytes === 0 ? 0 : 0x80 | padBytes;
    for (let i = 0; i < padBytes; i++) buffer[position + i] = 0;
    this.#length = position + padBytes;
  }

  #reserve(bytes: number): void {
    const { buffer } = this.#writer;
    if (this.#length + bytes <= buffer.length) return;
    const larger = new Uint8Array(Math.max(this.#length + bytes, buffer.length * 2));
    larger.set(buffer.subarray(0, this.#length));
    this.#writer = new WireWriter(larger);
  }
}

/** Decodes a frame's length field into the sizes of the record and of its padding. */
export function frameSize(bytes: Uint8Array, position: number): { recordBytes: number; padBytes: number } {
  let recordBytes = 0;
  for (let i = 6; i >= 0; i--) recordBytes = recordBytes * 256 + (bytes[position + i] ?? 0);
  const last = bytes[position + 7] ?? 0;
  return { recordBytes, padBytes: last >= 0x80 ? last & 7 : 0 };
}

/** Decodes the record in [from, to). Throws a WireError if it is malformed. */
export function decodeRecord(bytes: Uint8Array, from: number, to: number): WalRecord {
  const reader = new WireReader(bytes, from, to);
  let type = 0;
  let crc = 0;
  let data: Uint8Array = NO_DATA;
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === 0x08) type = reader.varint();
    else if (tag === 0x10) crc = reader.varint();
    else if (tag === 0x1a) data = reader.bytes();
    else reader.skip(tag, 3);
  }
  return { type, crc, data };
}

function encodeWalSnapshot({ index, term, confState }: WalSnapshot): Uint8Array {
  assert(confState !== undefined || index === 0, "the marker of a snapshot carries its ConfState");
  const state = confState && encodeConfState(confState);
  const stateSize = state ? 1 + varintSize(state.length) + state.length : 0;
  const writer = new WireWriter(new Uint8Array(2 + varintSize(index) + varintSize(term) + stateSize));
  writer.byte(0x08);
  writer.varint(index);
  writer.byte(0x10);
  writer.varint(term);
  if (state) {
    writer.byte(0x1a);
    writer.bytes(state);
  }
  return writer.buffer;
}

/** Reads the data of a snapshot record (walpb.Snapshot). */
export function decodeWalSnapshot(bytes: Uint8Array): WalSnapshot {
  const reader = new WireReader(bytes);
  let index = 0;
  let term = 0;
  let confState: ConfState | undefined;
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === 0x08) index = reader.varint();
    else if (tag === 0x10) term = reader.varint();
    else if (tag === 0x1a) confState = decodeConfState(reader.bytes());
    else reader.skip(tag, 3);
  }
  return { index, term, confState };
}
