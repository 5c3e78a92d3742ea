import { toBinary, type DescMessage, type Message } from "@bufbuild/protobuf";
import { must } from "../base/assert.ts";
import type { Slices } from "../base/slices.ts";
import { revisionHeader } from "../mvcc/response-header.ts";
import { WireAnswer } from "../mvcc/wire-answer.ts";
import {
  DeleteRangeResponseSchema,
  RangeResponseSchema,
  TxnResponseSchema,
  type PutResponse,
  type ResponseHeader,
  type ResponseOp,
  type TxnResponse,
} from "../proto/gen/rpc_pb.js";
import { encodeHeader } from "../proto/header-codec.ts";
import { encodePutResponse } from "../proto/put-codec.ts";
import { lengthDelimitedSize, type WireWriter } from "../proto/wire.ts";

const TAG = { header: 0x0a, succeeded: 0x10, responses: 0x1a } as const;
/** Answers encoded between two pauses. */
const SLICE_ANSWERS = 500;
/** An answer of so many bytes is followed by a pause. */
const LARGE_ANSWER_BYTES = 64 * 1024;

type Encode = (answer: Message) => Uint8Array;

/** Of each kind of answer in a transaction: its tag there, and its codec. */
const KINDS: Record<NonNullable<ResponseOp["response"]["case"]>, readonly [tag: number, encode: Encode]> = {
  responseRange: [0x0a, generated(RangeResponseSchema)],
  responsePut: [0x12, (answer) => encodePutResponse(answer as PutResponse)],
  responseDeleteRange: [0x1a, generated(DeleteRangeResponseSchema)],
  responseTxn: [0x22, generated(TxnResponseSchema)],
};

/** An answer in a transaction, on its way to the wire; length: without tag and length of its own. */
interface Part {
  readonly tag: number;
  readonly length: number;
  readonly body: WireAnswer | Uint8Array;
}

/** The answer to a transaction. */
export class TxnAnswer extends WireAnswer implements TxnResponse {
  readonly $typeName = "etcdserverpb.TxnResponse";
  header: ResponseHeader;
  readonly succeeded: boolean;
  readonly responses: ResponseOp[];
  #headerBytes: Uint8Array = new Uint8Array();
  /** Undefined for an operation that has no answer. */
  #parts: readonly (Part | undefined)[] = [];

  /** A nested one has revision 0 in its header, as etcd's has. */
  constructor(succeeded: boolean, responses: ResponseOp[], header = revisionHeader(0)) {
    super();
    this.succeeded = succeeded;
    this.responses = responses;
    this.header = header;
  }

  *measure(): Slices<number> {
    this.#headerBytes = encodeHeader(this.header);
    const parts: (Part | undefined)[] = [];
    // Answers that are alike are one object.
    const known = new Map<ResponseOp, Part | undefined>();
    let size = lengthDelimitedSize(this.#headerBytes.length) + (this.succeeded ? 2 : 0);
    for (const answer of this.responses) {
      const part = known.get(answer) ?? (yield* measured(answer.response));
      known.set(answer, part);
      parts.push(part);
      size += lengthDelimitedSize(part ? lengthDelimitedSize(part.length) : 0);
      if (parts.length % SLICE_ANSWERS === 0 || isLarge(part)) yield;
    }
    this.#parts = parts;
    return size;
  }

  *writeTo(writer: WireWriter): Slices<void> {
    writer.byte(TAG.header);
    writer.bytes(this.#headerBytes);
    writer.flagField(TAG.succeeded, this.succeeded);
    for (const [at, part] of this.#parts.entries()) {
      writer.byte(TAG.responses);
      writer.varint(part ? lengthDelimitedSize(part.length) : 0);
      if (part) {
        writer.byte(part.tag);
        writer.varint(part.length);
        if (part.body instanceof WireAnswer) yield* part.body.writeTo(writer);
        else writer.raw(part.body);
      }
      if (at % SLICE_ANSWERS === SLICE_ANSWERS - 1 || isLarge(part)) yield;
    }
  }
}

function* measured(response: ResponseOp["response"]): Slices<Part | undefined> {
  if (response.case === undefined) return undefined;
  const [tag, encode] = must(KINDS[response.case]);
  const { value } = response;
  if (value instanceof WireAnswer) return { tag, length: yield* value.measure(), body: value };
  const body = encode(value);
  return { tag, length: body.length, body };
}

function isLarge(part: Part | undefined): boolean {
  return part !== undefined && part.length >= LARGE_ANSWER_BYTES;
}

function generated(schema: DescMessage): Encode {
  return (answer) => toBinary(schema, answer);
}
