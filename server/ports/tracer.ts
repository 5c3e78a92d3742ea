/** What a span says of its work, by name. */
export type SpanAttributes = Readonly<Record<string, string | number | boolean>>;

/** A piece of work that is being traced. */
export interface Span {
  /** Begins a part of it. */
  begin(name: string, attributes: SpanAttributes): Span;
  /** `failure`: the server was at fault, in these words. */
  end(attributes?: SpanAttributes, failure?: string): void;
}

/** Distributed tracing. */
export interface Tracer {
  /** Begins the span of a call, within the trace that its metadata name (W3C Trace Context). Undefined: it is not sampled. */
  beginCall(name: string, metadata: (key: string) => string | undefined): Span | undefined;
  /** Sends what has not been sent. Never rejects. */
  close(): Promise<void>;
}
