import { toBinary, type DescMessage, type Message } from "@bufbuild/protobuf";
import { must } from "../../lib/base/assert.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { revisionHeader } from "../mvcc/response-header.ts";
import { WireResponse } from "../mvcc/wire-response.ts";
import {
  DeleteRangeResponseSchema,
  RangeResponseSchema,
  TxnResponseSchema,
  type PutResponse,
  type ResponseHeader,
  type ResponseOp,
  type TxnResponse,
} from "../../lib/proto/gen/rpc_pb.js";
import { encodeHeader } from "../../lib/proto/header-codec.ts";
import { encodePutResponse } from "../../lib/proto/put-codec.ts";
import { lengthDelimitedSize, type WireWriter } from "../../lib/proto/wire.ts";

const TAG = { header: 0x0a, succeeded: 0x10, responses: 0x1a } as const;
/** The number of responses that are encoded in one time slice. */
const SLICE_RESPONSES = 500;
/** Encoding yields after a response of at least this size. */
const LARGE_RESPONSE_BYTES = 64 * 1024;

type Encode = (response: Message) => Uint8Array;

/** The field tag and the encoder for each kind of response in a transaction. */
const RESPONSE_CODECS: Record<NonNullable<ResponseOp["response"]["case"]>, readonly [tag: number, encode: Encode]> = {
  responseRange: [0x0a, generatedEncoder(RangeResponseSchema)],
  responsePut: [0x12, (response) => encodePutResponse(response as PutResponse)],
  responseDeleteRange: [0x1a, generatedEncoder(DeleteRangeResponseSchema)],
  responseTxn: [0x22, generatedEncoder(TxnResponseSchema)],
};

/** The response to one operation, ready to be written. `length` excludes its own tag and length prefix. */
interface MeasuredResponse {
  readonly tag: number;
  readonly length: number;
  readonly body: WireResponse | Uint8Array;
}

/** The response to a transaction, which can be encoded in time slices. */
export class TxnWireResponse extends WireResponse implements TxnResponse {
  readonly $typeName = "etcdserverpb.TxnResponse";
  header: ResponseHeader;
  readonly succeeded: boolean;
  readonly responses: ResponseOp[];
  #headerBytes: Uint8Array = new Uint8Array();
  /** One element per operation. It is undefined for an operation that has no response. */
  #parts: readonly (MeasuredResponse | undefined)[] = [];

  /** A nested transaction has revision 0 in its header, as in etcd. */
  constructor(succeeded: boolean, responses: ResponseOp[], header = revisionHeader(0)) {
    super();
    this.succeeded = succeeded;
    this.responses = responses;
    this.header = header;
  }

  *measure(): Slices<number> {
    this.#headerBytes = encodeHeader(this.header);
    const parts: (MeasuredResponse | undefined)[] = [];
    // Identical responses share one object, which is measured only once.
    const measuredByResponse = new Map<ResponseOp, MeasuredResponse | undefined>();
    let size = lengthDelimitedSize(this.#headerBytes.length) + (this.succeeded ? 2 : 0);
    for (const response of this.responses) {
      const part = measuredByResponse.get(response) ?? (yield* measureResponse(response.response));
      measuredByResponse.set(response, part);
      parts.push(part);
      size += lengthDelimitedSize(part ? lengthDelimitedSize(part.length) : 0);
      if (parts.length % SLICE_RESPONSES === 0 || isLarge(part)) yield;
    }
    this.#parts = parts;
    return size;
  }

  *writeTo(writer: WireWriter): Slices<void> {
    writer.byte(TAG.header);
    writer.bytes(this.#headerBytes);
    writer.flagField(TAG.succeeded, this.succeeded);
    for (const [index, part] of this.#parts.entries()) {
      writer.byte(TAG.responses);
      writer.varint(part ? lengthDelimitedSize(part.length) : 0);
      if (part) {
        writer.byte(part.tag);
        writer.varint(part.length);
        if (part.body instanceof WireResponse) yield* part.body.writeTo(writer);
        else writer.raw(part.body);
      }
      if (index % SLICE_RESPONSES === SLICE_RESPONSES - 1 || isLarge(part)) yield;
    }
  }
}

function* measureResponse(response: ResponseOp["response"]): Slices<MeasuredResponse | undefined> {
  if (response.case === undefined) return undefined;
  const [tag, encode] = must(RESPONSE_CODECS[response.case]);
  const { value } = response;
  if (value instanceof WireResponse) return { tag, length: yield* value.measure(), body: value };
  const body = encode(value);
  return { tag, length: body.length, body };
}

function isLarge(part: MeasuredResponse | undefined): boolean {
  return part !== undefined && part.length >= LARGE_RESPONSE_BYTES;
}

function generatedEncoder(schema: DescMessage): Encode {
  return (response) => toBinary(schema, response);
}
