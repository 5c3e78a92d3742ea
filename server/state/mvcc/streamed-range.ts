import type { Slices } from "../../lib/base/slices.ts";
import type { RangeStreamResponse } from "../../lib/proto/gen/rpc_pb.js";
import { lengthDelimitedSize, type WireWriter } from "../../lib/proto/wire.ts";
import type { RangeWireResponse } from "./range-wire-response.ts";
import { WireResponse } from "./wire-response.ts";

const RANGE_RESPONSE_TAG = 0x0a;

/** One message of a streamed range response. */
export class StreamedRange extends WireResponse implements RangeStreamResponse {
  readonly $typeName = "etcdserverpb.RangeStreamResponse";
  readonly rangeResponse: RangeWireResponse;
  #length = 0;

  constructor(rangeResponse: RangeWireResponse) {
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
    writer.byte(RANGE_RESPONSE_TAG);
    writer.varint(this.#length);
    yield* this.rangeResponse.writeTo(writer);
  }
}
