import { ROOT_CONTEXT, SpanKind, SpanStatusCode, trace, type Span as OtelSpan } from "@opentelemetry/api";
import { setGlobalErrorHandler, W3CTraceContextPropagator } from "@opentelemetry/core";
import { OTLPTraceExporter } from "@opentelemetry/exporter-trace-otlp-grpc";
import { resourceFromAttributes } from "@opentelemetry/resources";
import {
  BatchSpanProcessor,
  ParentBasedSampler,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from "@opentelemetry/sdk-trace";
import { messageOf } from "../../lib/base/message-of.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Span, Tracer } from "../../lib/ports/tracer.ts";

/** How long an unresponsive collector can delay a shutdown. */
const EXPORT_TIMEOUT_MS = 3000;
/**
 * Longer headers are ignored (W3C Trace Context 3.3.1.5), because each span would keep them in memory until it is sent.
 */
const MAX_HEADER_LENGTH = 512;

export interface OtlpTracerOptions {
  /** The collector's address, as `host:port`. */
  readonly address: string;
  readonly serviceName: string;
  /** Omitted from the spans if empty. */
  readonly instanceId: string;
  /**
   * The sampling rate, from 0 to 1, for calls that are not part of a trace yet. Other calls follow the client's
   * sampling decision.
   */
  readonly samplingRatio: number;
  /** The start of the exporter's user agent. */
  readonly userAgent: string;
}

/**
 * Creates a tracer that sends spans to an OpenTelemetry collector in batches, over gRPC without TLS, as etcd does.
 * Spans that the collector does not accept are dropped.
 */
export function otlpTracer(
  { address, serviceName, instanceId, samplingRatio, userAgent }: OtlpTracerOptions,
  logger: Logger,
): Tracer {
  const onError = (error: unknown): void => logger.warn("failed to send spans", { address, error: messageOf(error) });
  setGlobalErrorHandler(onError);
  const exporter = new OTLPTraceExporter({ url: `http://${address}`, timeoutMillis: EXPORT_TIMEOUT_MS, userAgent });
  const provider = new TracerProvider({
    resource: resourceFromAttributes({
      "service.name": serviceName,
      ...(instanceId && { "service.instance.id": instanceId }),
    }),
    sampler: new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(samplingRatio) }),
    spanProcessors: [new BatchSpanProcessor({ exporter })],
  });
  const tracer = provider.getTracer("kvorum");
  const propagator = new W3CTraceContextPropagator();
  const wrapSpan = (span: OtelSpan): Span => ({
    begin: (name, attributes) => wrapSpan(tracer.startSpan(name, { attributes }, trace.setSpan(ROOT_CONTEXT, span))),
    end(attributes = {}, failure) {
      if (failure !== undefined) span.setStatus({ code: SpanStatusCode.ERROR, message: failure });
      span.setAttributes(attributes).end();
    },
  });
  return {
    beginCall(name, metadata) {
      const parent = propagator.extract(ROOT_CONTEXT, undefined, {
        get: (_, key) => dropIfTooLong(metadata(key)),
        keys: () => [],
      });
      const span = tracer.startSpan(name, { kind: SpanKind.SERVER }, parent);
      return span.isRecording() ? wrapSpan(span) : undefined;
    },
    close: () => provider.shutdown().catch(onError),
  };
}

function dropIfTooLong(header: string | undefined): string | undefined {
  return header !== undefined && header.length <= MAX_HEADER_LENGTH ? header : undefined;
}
