import type { Slices } from "../base/slices.ts";
import type { RangeStreamResponse } from "../proto/gen/rpc_pb.js";
import { lengthDelimitedSize, type WireWriter } from "../proto/wire.ts";
import type { RangeAnswer } from "./range-answer.ts";
import { WireAnswer } from "./wire-answer.ts";

const RANGE_RESPONSE = 0x0a;

/** One message of a range that is answered in pieces. */
export class StreamedRange extends WireAnswer implements RangeStreamResponse {
  readonly $typeName = "etcdserverpb.RangeStreamResponse";
  readonly rangeResponse: RangeAnswer;
  #length = 0;

  constructor(rangeResponse: RangeAnswer) {
    super();
    this.rangeResponse = rangeResponse;
  }

  *measure(): Slices<number> {
    this.#length = yield* this.rangeResponse.measure();
    return lengthDelimitedSize(this.#length);
  }

  override release(): void {
    this.rangeResponse.release();
  }

  *writeTo(writer: WireWriter): Slices<void> {
    writer.byte(RANGE_RESPONSE);
    writer.varint(this.#length);
    yield* this.rangeResponse.writeTo(writer);
  }
}
