import type { Compatibility } from "../../../lib/base/compatibility.ts";
import { Fifo } from "../../../lib/base/fifo.ts";
import type { Span, SpanAttributes, Tracer } from "../../../lib/ports/tracer.ts";
import { statusOf } from "../../../lib/rpc/fault-status.ts";
import type { BoundMethod, CallContext, StreamCall } from "../../../lib/rpc/service.ts";
import { INTERNAL_ERROR_STATUS, Code, type Status } from "../../../lib/rpc/status.ts";
import { OPERATION_SPANS, type OperationSpan } from "./operation-spans.ts";
import { WrappedStream } from "../wrapped-stream.ts";

/**
 * The default limit on the open request spans of one stream. Spans do not count against any memory budget, so the oldest
 * span is ended early when the limit is reached.
 */
const MAX_OPEN_SPANS = 16;

/**
 * The codes that mark a server span as failed. Other codes are client errors (OpenTelemetry's conventions for gRPC).
 */
const SERVER_ERROR_CODES: ReadonlySet<number> = new Set([
  Code.UNKNOWN,
  Code.DEADLINE_EXCEEDED,
  Code.UNIMPLEMENTED,
  Code.INTERNAL,
  Code.UNAVAILABLE,
  Code.DATA_LOSS,
]);

/** The name of each status code. OpenTelemetry's conventions spell CANCELED differently. */
const CODE_NAMES = new Map<number, string>(Object.entries(Code).map(([name, code]) => [code, name])).set(
  Code.CANCELED,
  "CANCELLED",
);

/**
 * Wraps gRPC methods for tracing, as etcd does with `--enable-distributed-tracing`. Each sampled call gets a span, with
 * a child span for each operation.
 */
export function traceCalls(
  methods: readonly BoundMethod[],
  tracer: Tracer,
  compatibility: Compatibility,
): readonly BoundMethod[] {
  return methods.map((method) => {
    const begin = (call: CallContext): CallTrace | undefined => {
      const span = tracer.beginCall(method.path.slice(1), (key) => call.metadata(key));
      return span && new CallTrace(span, method, compatibility);
    };
    if (method.kind === "unary") {
      const { handle } = method;
      return {
        ...method,
        handle: (request, call) => {
          const trace = begin(call);
          if (!trace) return handle(request, call);
          trace.onRequest(request);
          return trace.run(call, () => handle(request, call));
        },
      };
    }
    const { handle } = method;
    return {
      ...method,
      handle: (call: StreamCall<unknown, unknown>) => {
        const trace = begin(call);
        return trace ? trace.run(call, () => handle(new TracedStream(call, trace))) : handle(call);
      },
    };
  });
}

/** The spans of one call. */
class CallTrace {
  readonly #span: Span;
  readonly #method: BoundMethod;
  readonly #compatibility: Compatibility;
  readonly #operation: OperationSpan | undefined;
  readonly #openSpans = new Fifo<Span>();

  constructor(span: Span, method: BoundMethod, compatibility: Compatibility) {
    this.#span = span;
    this.#method = method;
    this.#compatibility = compatibility;
    this.#operation = compatibility.hasOperationSpans ? OPERATION_SPANS[method.path] : undefined;
  }

  onRequest(request: unknown): void {
    const attributes = this.#operation?.attributes(request);
    if (!this.#operation || !attributes) return;
    if (this.#openSpans.length === (this.#operation.maxOpenSpans ?? MAX_OPEN_SPANS)) this.#openSpans.take()?.end();
    this.#openSpans.push(this.#span.begin(this.#operation.name, attributes));
  }

  onResponse(response: unknown): void {
    if (this.#operation?.endsSpan?.(response)) this.#openSpans.take()?.end();
  }

  /** Runs the handler, and ends all spans when it finishes. */
  async run<T>(call: CallContext, handle: () => T): Promise<Awaited<T>> {
    let status: Status = { code: Code.OK, message: "" };
    try {
      return await handle();
    } catch (error) {
      status = statusOf(error) ?? INTERNAL_ERROR_STATUS;
      throw error;
    } finally {
      const code = call.isCancelled ? Code.CANCELED : status.code;
      while (this.#openSpans.length > 0) this.#openSpans.take()?.end();
      this.#span.end(this.#attributes(code), SERVER_ERROR_CODES.has(code) ? status.message : undefined);
    }
  }

  #attributes(code: number): SpanAttributes {
    const { path, service, name } = this.#method;
    return this.#compatibility.hasOlderRpcAttributes
      ? { "rpc.system": "grpc", "rpc.service": service, "rpc.method": name, "rpc.grpc.status_code": code }
      : {
          "rpc.system.name": "grpc",
          "rpc.method": path.slice(1),
          "rpc.response.status_code": CODE_NAMES.get(code) ?? "",
        };
  }
}

/** A stream that reports its requests and responses to the call's trace. */
class TracedStream extends WrappedStream {
  readonly requests: AsyncIterable<unknown>;
  readonly #trace: CallTrace;

  constructor(call: StreamCall<unknown, unknown>, trace: CallTrace) {
    super(call);
    this.#trace = trace;
    this.requests = this.#traceRequests(call.requests);
  }

  override send(message: unknown): boolean {
    this.#trace.onResponse(message);
    return super.send(message);
  }

  async *#traceRequests(requests: AsyncIterable<unknown>): AsyncGenerator<unknown> {
    for await (const request of requests) {
      this.#trace.onRequest(request);
      yield request;
    }
  }
}
