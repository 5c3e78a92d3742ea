import { assert, must } from "../base/assert.ts";
import { borrowBuffer, MAX_LENT_BYTES } from "../base/lent-buffer.ts";
import { Slab } from "../base/slab.ts";
import type { Slices } from "../base/slices.ts";
import {
  BATCH_BYTES,
  batchesOf,
  recordsOf,
  type Fetching,
  type MemoryAllowance,
  type RecordCache,
} from "./fetching.ts";
import { SMALL_RESPONSE_BYTES } from "../memory/limits.ts";
import { RECORD_BYTES, recordBytes } from "./key-version.ts";
import { planRange, type RangeFrame, type RangePlan, type RangeView } from "./range-plan.ts";
import { decodeRecord } from "./record-codec.ts";
import { RecordSheet } from "./record-sheet.ts";
import { recordsSize, WireAnswer, writeRecords } from "./wire-answer.ts";
import type { KeyValue } from "../proto/gen/kv_pb.js";
import { type RangeRequest, type RangeResponse, type ResponseHeader } from "../proto/gen/rpc_pb.js";
import { headerFieldSize, writeHeaderField } from "../proto/header-codec.ts";
import { varintSize, WireWriter } from "../proto/wire.ts";

/** Records that lose their value between two pauses. */
const SLICE_RECORDS = 2000;
/** Fewer records are garbage before they grow old. */
const LEAST_SHEET_RECORDS = 256;
/** From so many on, an object for each would lengthen the pauses of the collector, also where memory holds them all. */
const ALWAYS_SHEET_RECORDS = 8192;
/** A keys-only range claims memory in steps of this size. */
const KEYS_CLAIM_BYTES = 1024 * 1024;
const SAMPLED_RECORDS = 8;
const TAG = { kvs: 0x12, more: 0x18, count: 0x20 } as const;

/** The answer to a range. Its records are decoded only for those who look into `kvs`. */
export class RangeAnswer extends WireAnswer implements RangeResponse {
  readonly $typeName = "etcdserverpb.RangeResponse";
  header?: ResponseHeader;
  readonly more: boolean;
  readonly count: bigint;
  readonly #frame: RangeFrame;
  #records: readonly Uint8Array[];
  /** In the place of records. */
  readonly #sheet: RecordSheet | undefined;
  #kvs: KeyValue[] | undefined;

  /** The records in their order, none of them beyond the limit. */
  constructor(frame: RangeFrame, records: readonly Uint8Array[] | RecordSheet) {
    super();
    this.#frame = frame;
    this.#records = records instanceof RecordSheet ? [] : records;
    this.#sheet = records instanceof RecordSheet ? records : undefined;
    if (frame.header) this.header = frame.header;
    this.more = frame.more;
    this.count = BigInt(frame.count);
  }

  get kvs(): KeyValue[] {
    return (this.#kvs ??= this.#decoded());
  }

  *measure(): Slices<number> {
    if (this.#frame.strip) this.#records = yield* stripped(this.#records, this.#frame.strip);
    return this.#size();
  }

  *writeTo(writer: WireWriter): Slices<void> {
    if (this.header) writeHeaderField(writer, this.header);
    yield* this.#sheet?.writeTo(writer) ?? writeRecords(writer, TAG.kvs, this.#records);
    this.#writeCounters(writer);
  }

  override release(): void {
    this.#sheet?.release();
  }

  protected override inPlace(): Uint8Array | undefined {
    if (!this.#sheet?.canBeFramed) return undefined;
    const writer = new WireWriter(new Uint8Array(this.#size() - this.#sheet.length));
    if (this.header) writeHeaderField(writer, this.header);
    const headerEnd = writer.position;
    this.#writeCounters(writer);
    return this.#sheet.framed(writer.buffer.subarray(0, headerEnd), writer.buffer.subarray(headerEnd));
  }

  /** One record needs no pauses, and so no generators (`point-read`). */
  protected override encodeAtOnce(): Uint8Array {
    if (this.#records.length > 1 || this.#sheet || this.#frame.strip) return super.encodeAtOnce();
    const writer = new WireWriter(borrowBuffer(this.#size()));
    if (this.header) writeHeaderField(writer, this.header);
    for (const record of this.#records) writer.bytesField(TAG.kvs, record);
    this.#writeCounters(writer);
    assert(writer.position === writer.buffer.length, "a response has its computed length");
    return writer.buffer;
  }

  #size(): number {
    const header = this.header ? headerFieldSize(this.header) : 0;
    const counters = (this.more ? 2 : 0) + (this.count === 0n ? 0 : 1 + varintSize(this.#frame.count));
    return header + (this.#sheet?.length ?? recordsSize(this.#records)) + counters;
  }

  #writeCounters(writer: WireWriter): void {
    writer.flagField(TAG.more, this.more);
    writer.numberField(TAG.count, this.count);
  }

  #decoded(): KeyValue[] {
    const { strip } = this.#frame;
    return (this.#sheet?.records() ?? this.#records).map((record) => decodeRecord(strip ? strip(record) : record));
  }
}

/** Fetches what a range has named, and puts it in order. */
export function* answerRange(
  cache: RecordCache,
  { needs, frame }: RangePlan,
  allowance?: MemoryAllowance,
): Fetching<RangeAnswer> {
  const bytes = recordBytes(needs);
  if (frame.strip && !frame.arrange && bytes > BATCH_BYTES) {
    const keys = yield* keysOf(batchesOf(cache, needs, allowance), frame.strip);
    return new RangeAnswer({ ...frame, strip: undefined }, keys);
  }
  if (bytes >= SMALL_RESPONSE_BYTES) yield bytes;
  if (!frame.strip && !frame.arrange && (bytes > MAX_LENT_BYTES || wantsSheet(cache, needs))) {
    const sheet = new RecordSheet(TAG.kvs, needs);
    for (const batch of batchesOf(cache, needs, allowance)) yield* sheet.add(yield* batch);
    return new RangeAnswer(frame, sheet);
  }
  const records = yield* recordsOf(cache, needs, allowance);
  return new RangeAnswer(frame, frame.arrange ? yield* frame.arrange(records) : records);
}

/** Drops the values of each batch as it arrives, so a keys-only range needs memory for its keys and for one batch. */
function* keysOf(
  batches: Iterable<Fetching<readonly Uint8Array[]>>,
  strip: (record: Uint8Array) => Uint8Array,
): Fetching<readonly Uint8Array[]> {
  yield BATCH_BYTES;
  const all: Uint8Array[] = [];
  let unclaimedBytes = 0;
  for (const batch of batches) {
    const keys = (yield* batch).map((record) => strip(record));
    const bytes = recordsSize(keys);
    // A record without a value is not copied by `strip`, and would keep its whole batch in memory.
    const slab = new Slab(bytes);
    for (const key of keys) all.push(slab.copyOf(key));
    unclaimedBytes += bytes + keys.length * RECORD_BYTES;
    if (unclaimedBytes < KEYS_CLAIM_BYTES) continue;
    yield unclaimedBytes;
    unclaimedBytes = 0;
  }
  return all;
}

/** Whether much has to be fetched is judged by a sample, from the last record on, which is the last to be cached. What memory holds already need not be copied twice. */
function wantsSheet(cache: RecordCache, needs: RangePlan["needs"]): boolean {
  if (needs.length < LEAST_SHEET_RECORDS) return false;
  if (needs.length >= ALWAYS_SHEET_RECORDS) return true;
  const step = Math.ceil(needs.length / SAMPLED_RECORDS);
  for (let at = needs.length - 1; at >= 0; at -= step) if (!cache.peek(must(needs[at]))) return true;
  return false;
}

/** Plans a range and answers it. */
export function* readRange(view: RangeView, cache: RecordCache, request: RangeRequest): Fetching<RangeAnswer> {
  return yield* answerRange(cache, yield* planRange(view, request));
}

function* stripped(
  records: readonly Uint8Array[],
  strip: (record: Uint8Array) => Uint8Array,
): Slices<readonly Uint8Array[]> {
  const all: Uint8Array[] = [];
  for (const record of records) {
    all.push(strip(record));
    if (all.length % SLICE_RECORDS === 0) yield;
  }
  return all;
}
