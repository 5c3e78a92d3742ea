import { Server, ServerCredentials, type sendUnaryData, type ServerUnaryCall } from "@grpc/grpc-js";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { promisify } from "node:util";

/** A received span, with IDs in hex. Its attributes include those of its resource. */
export interface CollectedSpan {
  readonly name: string;
  readonly traceId: string;
  readonly id: string;
  readonly parentId: string;
  readonly traceState: string;
  /** The span kind: 1 is internal and 2 is server. */
  readonly kind: number;
  readonly hasFailed: boolean;
  readonly attributes: Readonly<Record<string, unknown>>;
}

const EXPORT_METHOD = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";
const STATUS_CODE_ERROR = 2n;

/** Receives spans by OTLP over gRPC, like the OpenTelemetry Collector. */
export class SpanCollector implements Disposable {
  readonly spans: CollectedSpan[] = [];
  readonly #server = new Server();

  /** Starts listening and returns the address. */
  async listen(): Promise<string> {
    const handleExport = ({ request }: ServerUnaryCall<Buffer, Buffer>, respond: sendUnaryData<Buffer>): void => {
      this.spans.push(...new RawMessage(request).messages(1).flatMap(decodeSpans));
      respond(null, Buffer.alloc(0));
    };
    this.#server.register(EXPORT_METHOD, handleExport, identity, identity, "unary");
    const bind = promisify(this.#server.bindAsync.bind(this.#server));
    return `127.0.0.1:${String(await bind("127.0.0.1:0", ServerCredentials.createInsecure()))}`;
  }

  [Symbol.dispose](): void {
    this.#server.forceShutdown();
  }
}

function identity(bytes: Buffer): Buffer {
  return bytes;
}

/** Decodes the spans of one resource. The field numbers come from opentelemetry/proto/trace/v1/trace.proto. */
function decodeSpans(resourceSpans: RawMessage): CollectedSpan[] {
  const resource = resourceSpans.messages(1).flatMap((message) => message.messages(1));
  const spans = resourceSpans.messages(2).flatMap((scope) => scope.messages(2));
  return spans.map((span) => ({
    name: span.text(5),
    traceId: span.text(1, "hex"),
    id: span.text(2, "hex"),
    parentId: span.text(4, "hex"),
    traceState: span.text(3),
    kind: Number(span.number(6)),
    hasFailed: span.messages(15)[0]?.number(3) === STATUS_CODE_ERROR,
    attributes: Object.fromEntries([...resource, ...span.messages(9)].map(decodeAttribute)),
  }));
}

function decodeAttribute(pair: RawMessage): readonly [string, unknown] {
  const [value] = pair.messages(2);
  const flag = value?.number(2);
  return [pair.text(1), flag === undefined ? (value?.number(3) ?? value?.text(1)) : flag === 1n];
}

/** A protobuf message that is decoded without its schema. */
class RawMessage {
  readonly #bytes = new Map<number, Uint8Array[]>();
  readonly #numbers = new Map<number, bigint>();

  constructor(bytes: Uint8Array) {
    for (const reader = new BinaryReader(bytes); reader.pos < reader.len;) {
      const [field, type] = reader.tag();
      if (type === WireType.Varint) this.#numbers.set(field, BigInt(reader.int64()));
      else if (type === WireType.LengthDelimited)
        this.#bytes.set(field, [...(this.#bytes.get(field) ?? []), reader.bytes()]);
      else reader.skip(type);
    }
  }

  messages(field: number): RawMessage[] {
    return (this.#bytes.get(field) ?? []).map((bytes) => new RawMessage(bytes));
  }

  text(field: number, encoding: BufferEncoding = "utf8"): string {
    return Buffer.from(this.#bytes.get(field)?.[0] ?? []).toString(encoding);
  }

  number(field: number): bigint | undefined {
    return this.#numbers.get(field);
  }
}
