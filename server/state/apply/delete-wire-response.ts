import type { Slices } from "../../lib/base/slices.ts";
import { decodeRecord } from "../mvcc/record-codec.ts";
import { recordsSize, WireResponse, writeRecords } from "../mvcc/wire-response.ts";
import type { KeyValue } from "../../lib/proto/gen/kv_pb.js";
import type { DeleteRangeResponse, ResponseHeader } from "../../lib/proto/gen/rpc_pb.js";
import { encodeHeader } from "../../lib/proto/header-codec.ts";
import { lengthDelimitedSize, varintSize, type WireWriter } from "../../lib/proto/wire.ts";

const TAG = { header: 0x0a, deleted: 0x10, prevKvs: 0x1a } as const;

/** The response to a DeleteRange request that has `prev_kv` set. */
export class DeleteWireResponse extends WireResponse implements DeleteRangeResponse {
  readonly $typeName = "etcdserverpb.DeleteRangeResponse";
  header: ResponseHeader;
  readonly deleted: bigint;
  readonly #records: readonly Uint8Array[];
  #headerBytes: Uint8Array = new Uint8Array();
  #prevKvs: KeyValue[] | undefined;

  /** `records` holds the records of all deleted keys, and must not be empty. */
  constructor(header: ResponseHeader, records: readonly Uint8Array[]) {
    super();
    this.header = header;
    this.deleted = BigInt(records.length);
    this.#records = records;
  }

  get prevKvs(): KeyValue[] {
    return (this.#prevKvs ??= this.#records.map(decodeRecord));
  }

  // oxlint-disable-next-line require-yield -- the lengths are all known
  *measure(): Slices<number> {
    this.#headerBytes = encodeHeader(this.header);
    const count = this.#records.length;
    return lengthDelimitedSize(this.#headerBytes.length) + 1 + varintSize(count) + recordsSize(this.#records);
  }

  *writeTo(writer: WireWriter): Slices<void> {
    writer.byte(TAG.header);
    writer.bytes(this.#headerBytes);
    writer.byte(TAG.deleted);
    writer.varint(this.#records.length);
    yield* writeRecords(writer, TAG.prevKvs, this.#records);
  }
}
