import { assert, must } from "../../lib/base/assert.ts";
import { borrowBuffer, MAX_POOLED_BYTES } from "../../lib/base/buffer-pool.ts";
import { copyIfView, Slab } from "../../lib/base/slab.ts";
import type { Slices } from "../../lib/base/slices.ts";
import {
  BATCH_BYTES,
  fetchInBatches,
  fetchRecords,
  type Fetching,
  type CacheAllowance,
  type RecordCache,
} from "./fetching.ts";
import { TINY_BYTES } from "../../lib/memory/client-limits.ts";
import { RECORD_OVERHEAD_BYTES, recordBytes } from "./key-version.ts";
import { planRange, type RangeFrame, type RangePlan, type RangeView } from "./range-plan.ts";
import { decodeRecord } from "./record-codec.ts";
import { KVS_TAG, RangeResponseBuffer } from "./range-response-buffer.ts";
import { recordsSize, WireResponse, writeRecords } from "./wire-response.ts";
import type { KeyValue } from "../../lib/proto/gen/kv_pb.js";
import { type RangeRequest, type RangeResponse, type ResponseHeader } from "../../lib/proto/gen/rpc_pb.js";
import { headerFieldSize, writeHeaderField } from "../../lib/proto/header-codec.ts";
import { lengthDelimitedSize, varintSize, WireWriter } from "../../lib/proto/wire.ts";
import { REVISION_BYTES } from "../../storage/backend/revision.ts";

/** The number of records whose values are stripped between two pauses. */
const SLICE_RECORDS = 2000;
/**
 * The minimum number of records for which a response buffer is used, unless the response is too large for the buffer
 * pool. Fewer records are garbage collected before they reach V8's old generation, so they need no buffer.
 */
const MIN_BUFFERED_RECORDS = 32;
/**
 * The number of records from which a response buffer is used even if all of them are cached. An object per record would
 * lengthen garbage collection pauses.
 */
const ALWAYS_BUFFERED_RECORDS = 8192;
/**
 * A keys-only range reserves memory from the budget for responses in steps of at least this size. It reserves memory by
 * yielding the number of bytes.
 */
const KEYS_RESERVATION_BYTES = 1024 * 1024;
const SAMPLED_RECORDS = 8;
const TAG = { kvs: KVS_TAG, more: 0x18, count: 0x20 } as const;

/** The response to a range request. Its records are decoded only if `kvs` is accessed. */
export class RangeWireResponse extends WireResponse implements RangeResponse {
  readonly $typeName = "etcdserverpb.RangeResponse";
  header?: ResponseHeader;
  readonly more: boolean;
  readonly count: bigint;
  readonly #frame: RangeFrame;
  #records: readonly Uint8Array[];
  /** Holds the records of a large response, instead of `#records`. */
  readonly #responseBuffer: RangeResponseBuffer | undefined;
  #kvs: KeyValue[] | undefined;

  /** `records` must already be sorted and truncated to the limit. */
  constructor(frame: RangeFrame, records: readonly Uint8Array[] | RangeResponseBuffer) {
    super();
    this.#frame = frame;
    this.#records = records instanceof RangeResponseBuffer ? [] : records;
    this.#responseBuffer = records instanceof RangeResponseBuffer ? records : undefined;
    if (frame.header) this.header = frame.header;
    this.more = frame.more;
    this.count = BigInt(frame.count);
  }

  get kvs(): KeyValue[] {
    return (this.#kvs ??= this.#decodeRecords());
  }

  /** The length of `kvs`, without decoding them. */
  get recordCount(): number {
    return this.#responseBuffer?.count ?? this.#records.length;
  }

  *measure(): Slices<number> {
    if (this.#frame.strip) this.#records = yield* stripRecords(this.#records, this.#frame.strip);
    return this.#size();
  }

  *writeTo(writer: WireWriter): Slices<void> {
    if (this.header) writeHeaderField(writer, this.header);
    yield* this.#responseBuffer?.writeTo(writer) ?? writeRecords(writer, TAG.kvs, this.#records);
    this.#writeCounters(writer);
  }

  override release(): void {
    this.#responseBuffer?.release();
  }

  protected override encodeInPlace(): Uint8Array | undefined {
    if (!this.#responseBuffer) return undefined;
    const writer = new WireWriter(new Uint8Array(this.#size() - this.#responseBuffer.length));
    if (this.header) writeHeaderField(writer, this.header);
    const headerEnd = writer.position;
    this.#writeCounters(writer);
    return this.#responseBuffer.completeInPlace(
      writer.buffer.subarray(0, headerEnd),
      writer.buffer.subarray(headerEnd),
    );
  }

  /**
   * Encodes the response without pausing. A response with at most one record bypasses the generators (see `readPoint`).
   */
  protected override encodeAtOnce(): Uint8Array {
    if (this.#records.length > 1 || this.#responseBuffer || this.#frame.strip) return super.encodeAtOnce();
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
    return header + (this.#responseBuffer?.length ?? recordsSize(this.#records)) + counters;
  }

  #writeCounters(writer: WireWriter): void {
    writer.flagField(TAG.more, this.more);
    writer.numberField(TAG.count, this.count);
  }

  #decodeRecords(): KeyValue[] {
    const { strip } = this.#frame;
    // A lock's waiter keeps its response for hours, and a view would keep a whole slab of the value cache in memory.
    this.#records = this.#records.map(copyIfView);
    return (this.#responseBuffer?.records() ?? this.#records).map((record) =>
      decodeRecord(strip ? strip(record) : record),
    );
  }
}

/** Fetches the records of a range plan, sorts them if necessary, and builds the response. */
export function* buildRangeResponse(
  cache: RecordCache,
  { neededVersions, frame }: RangePlan,
  allowance?: CacheAllowance,
): Fetching<RangeWireResponse> {
  const bytes = recordBytes(neededVersions);
  if (frame.strip && !frame.sortAndLimit && bytes > BATCH_BYTES) {
    const keys = yield* fetchKeysOnly(fetchInBatches(cache, neededVersions, allowance), frame.strip);
    return new RangeWireResponse({ ...frame, strip: undefined }, keys);
  }
  if (bytes > TINY_BYTES) yield bytes;
  if (frame.sortAndLimit)
    return new RangeWireResponse(frame, yield* frame.sortAndLimit(fetchInBatches(cache, neededVersions, allowance)));
  if (!frame.strip && (bytes > MAX_POOLED_BYTES || shouldUseResponseBuffer(cache, neededVersions))) {
    const responseBuffer = new RangeResponseBuffer(
      neededVersions.reduce((sum, { rowBytes }) => sum + lengthDelimitedSize(rowBytes - REVISION_BYTES), 0),
    );
    for (const batch of fetchInBatches(cache, neededVersions, allowance)) yield* responseBuffer.add(yield* batch);
    return new RangeWireResponse(frame, responseBuffer);
  }
  return new RangeWireResponse(frame, yield* fetchRecords(cache, neededVersions, allowance));
}

/** Drops the values of each batch as it arrives, so a keys-only range needs memory for its keys and for one batch. */
function* fetchKeysOnly(
  batches: Iterable<Fetching<readonly Uint8Array[]>>,
  strip: (record: Uint8Array) => Uint8Array,
): Fetching<readonly Uint8Array[]> {
  yield BATCH_BYTES;
  const strippedRecords: Uint8Array[] = [];
  let unreservedBytes = 0;
  for (const batch of batches) {
    const keys = (yield* batch).map((record) => strip(record));
    const bytes = recordsSize(keys);
    // A record without a value is not copied by `strip`, and would keep its whole batch in memory.
    const slab = new Slab(bytes);
    for (const key of keys) strippedRecords.push(slab.copyOf(key));
    unreservedBytes += bytes + keys.length * RECORD_OVERHEAD_BYTES;
    if (unreservedBytes < KEYS_RESERVATION_BYTES) continue;
    yield unreservedBytes;
    unreservedBytes = 0;
  }
  return strippedRecords;
}

/**
 * Decides whether to collect the records in a response buffer. Cached records need no extra copy, so it checks a sample
 * of the records to estimate whether many must be fetched. Sampling starts at the last record, because that record is
 * the last to enter the cache.
 */
function shouldUseResponseBuffer(cache: RecordCache, versions: RangePlan["neededVersions"]): boolean {
  if (versions.length < MIN_BUFFERED_RECORDS) return false;
  if (versions.length >= ALWAYS_BUFFERED_RECORDS) return true;
  const step = Math.ceil(versions.length / SAMPLED_RECORDS);
  for (let i = versions.length - 1; i >= 0; i -= step) if (!cache.peek(must(versions[i]))) return true;
  return false;
}

/** Plans a range and builds its response. */
export function* readRange(view: RangeView, cache: RecordCache, request: RangeRequest): Fetching<RangeWireResponse> {
  return yield* buildRangeResponse(cache, yield* planRange(view, request));
}

function* stripRecords(
  records: readonly Uint8Array[],
  strip: (record: Uint8Array) => Uint8Array,
): Slices<readonly Uint8Array[]> {
  const strippedRecords: Uint8Array[] = [];
  for (const record of records) {
    strippedRecords.push(strip(record));
    if (strippedRecords.length % SLICE_RECORDS === 0) yield;
  }
  return strippedRecords;
}
