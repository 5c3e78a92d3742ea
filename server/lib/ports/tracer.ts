/** The attributes of a span, by name. */
export type SpanAttributes = Readonly<Record<string, string | number | boolean>>;

/** A traced unit of work. */
export interface Span {
  /** Starts a child span. */
  begin(name: string, attributes: SpanAttributes): Span;
  /** Ends the span. Pass `failure`, an error message, if the server caused the work to fail. */
  end(attributes?: SpanAttributes, failure?: string): void;
}

/** Distributed tracing. */
export interface Tracer {
  /**
   * Starts the span of a call, within the trace that its metadata names (W3C Trace Context). Returns undefined if the
   * call is not sampled.
   */
  beginCall(name: string, metadata: (key: string) => string | undefined): Span | undefined;
  /** Flushes the spans that have not been exported. Never rejects. */
  close(): Promise<void>;
}
