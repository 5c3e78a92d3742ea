import { create } from "@bufbuild/protobuf";
import type { LeaseId } from "../../lib/base/ids.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { recordsSize, WireResponse, writeRecords } from "../../state/mvcc/wire-response.ts";
import {
  LeaseStatusSchema,
  type LeaseLeasesResponse,
  type LeaseStatus,
  type LeaseTimeToLiveResponse,
  type ResponseHeader,
} from "../../lib/proto/gen/rpc_pb.js";
import { encodeHeader } from "../../lib/proto/header-codec.ts";
import { lengthDelimitedSize, numberFieldSize, type WireWriter } from "../../lib/proto/wire.ts";

const HEADER_TAG = 0x0a;
const TAG = { leases: 0x12, leaseId: 0x08, id: 0x10, ttl: 0x18, grantedTtl: 0x20, keys: 0x2a } as const;
/** The number of leases that are read or written in one time slice. */
export const SLICE_LEASES = 5000;

/** The LeaseLeases response. It lists all leases, of which there may be hundreds of thousands. */
export class LeaseListWireResponse extends WireResponse implements LeaseLeasesResponse {
  readonly $typeName = "etcdserverpb.LeaseLeasesResponse";
  readonly header: ResponseHeader;
  readonly #headerBytes: Uint8Array;
  readonly #ids: readonly LeaseId[];

  constructor(header: ResponseHeader, ids: readonly LeaseId[]) {
    super();
    this.header = header;
    this.#headerBytes = encodeHeader(header);
    this.#ids = ids;
  }

  get leases(): LeaseStatus[] {
    return this.#ids.map((ID) => create(LeaseStatusSchema, { ID }));
  }

  *measure(): Slices<number> {
    let size = lengthDelimitedSize(this.#headerBytes.length);
    for (const [index, id] of this.#ids.entries()) {
      size += lengthDelimitedSize(numberFieldSize(id));
      if (index % SLICE_LEASES === SLICE_LEASES - 1) yield;
    }
    return size;
  }

  *writeTo(writer: WireWriter): Slices<void> {
    writer.byte(HEADER_TAG);
    writer.bytes(this.#headerBytes);
    for (const [index, id] of this.#ids.entries()) {
      writer.byte(TAG.leases);
      writer.varint(numberFieldSize(id));
      writer.numberField(TAG.leaseId, id);
      if (index % SLICE_LEASES === SLICE_LEASES - 1) yield;
    }
  }
}

/** The LeaseTimeToLive response, with a lease's TTLs and its attached keys. */
export class LeaseKeysWireResponse extends WireResponse implements LeaseTimeToLiveResponse {
  readonly $typeName = "etcdserverpb.LeaseTimeToLiveResponse";
  readonly header: ResponseHeader;
  readonly ID: bigint;
  readonly TTL: bigint;
  readonly grantedTTL: bigint;
  readonly keys: Uint8Array[];
  readonly #headerBytes: Uint8Array;

  constructor(
    header: ResponseHeader,
    numbers: Pick<LeaseTimeToLiveResponse, "ID" | "TTL" | "grantedTTL">,
    keys: readonly Uint8Array[],
  ) {
    super();
    this.header = header;
    this.#headerBytes = encodeHeader(header);
    this.ID = numbers.ID;
    this.TTL = numbers.TTL;
    this.grantedTTL = numbers.grantedTTL;
    this.keys = [...keys];
  }

  // oxlint-disable-next-line require-yield -- the lengths are all known
  *measure(): Slices<number> {
    const numbers = numberFieldSize(this.ID) + numberFieldSize(this.TTL) + numberFieldSize(this.grantedTTL);
    return lengthDelimitedSize(this.#headerBytes.length) + numbers + recordsSize(this.keys);
  }

  *writeTo(writer: WireWriter): Slices<void> {
    writer.byte(HEADER_TAG);
    writer.bytes(this.#headerBytes);
    writer.numberField(TAG.id, this.ID);
    writer.numberField(TAG.ttl, this.TTL);
    writer.numberField(TAG.grantedTtl, this.grantedTTL);
    yield* writeRecords(writer, TAG.keys, this.keys);
  }
}
