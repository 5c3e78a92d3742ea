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
import { messageOf } from "../base/message-of.ts";
import type { Logger } from "../ports/logger.ts";
import type { Span, Tracer } from "../ports/tracer.ts";

/** A collector that does not answer holds up a shutdown for so long. */
const EXPORT_TIMEOUT_MS = 3000;
/** Longer headers are passed over (W3C Trace Context 3.3.1.5): each span would keep them until it is sent. */
const MAX_HEADER_LENGTH = 512;

export interface OtlpTracerOptions {
  /** Of the collector, as `host:port`. */
  readonly address: string;
  readonly serviceName: string;
  /** Empty: none. */
  readonly instanceId: string;
  /** Of calls that are part of no trace yet, from 0 to 1. The others are sampled as their client has decided. */
  readonly sampledShare: number;
}

/** Sends spans to an OpenTelemetry collector in batches, by gRPC without TLS, as etcd does. What it does not take is dropped. */
export function otlpTracer(
  { address, serviceName, instanceId, sampledShare }: OtlpTracerOptions,
  logger: Logger,
): Tracer {
  const onError = (error: unknown): void => logger.warn("failed to send spans", { address, error: messageOf(error) });
  setGlobalErrorHandler(onError);
  const exporter = new OTLPTraceExporter({ url: `http://${address}`, timeoutMillis: EXPORT_TIMEOUT_MS });
  const provider = new TracerProvider({
    resource: resourceFromAttributes({
      "service.name": serviceName,
      ...(instanceId && { "service.instance.id": instanceId }),
    }),
    sampler: new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(sampledShare) }),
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
