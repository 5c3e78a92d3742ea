import type { IncomingHttpHeaders, IncomingMessage, RequestListener, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Readable, Writable } from "node:stream";
import { ErrorCode } from "../http2/error-code.ts";
import { headerField, type HeaderField } from "../http2/header-field.ts";
import type { RequestHeaders } from "../http2/request-headers.ts";
import { MAX_UNDECLARED_BYTES, STREAM_BYTES, UNDECLARED_REQUEST_BYTES } from "../../lib/memory/client-limits.ts";
import type { CallAccount } from "../../lib/memory/call-account.ts";
import type { IncomingRequest, OutgoingStream } from "../../lib/memory/transport.ts";
import type { HandledSession, HandledStream, RequestHandler } from "./request-handler.ts";

/** The unsent response bytes at which backpressure is applied to the writer. */
const MAX_QUEUED_BYTES = 64 * 1024;
/** Connection-specific HTTP/1.1 headers, which do not apply to HTTP/2 (RFC 9113, section 8.2.2). */
const CONNECTION_HEADERS = new Set(["connection", "keep-alive", "transfer-encoding", "upgrade"]);

type HeaderValue = string | number | readonly string[];

/** Adapts an HTTP/2 request that is not a gRPC call to the handler that also serves HTTP/1.1. */
export class PlainExchange implements RequestHandler {
  readonly #request: PlainRequest;
  readonly #response: PlainResponse;
  readonly #stream: HandledStream;
  readonly #memory: CallAccount;

  constructor(session: HandledSession, stream: HandledStream, headers: RequestHeaders, onRequest: RequestListener) {
    this.#stream = stream;
    this.#memory = session.openCall();
    this.#memory.chargeStanding(STREAM_BYTES + headers.size);
    this.#request = new PlainRequest(session, stream, headers, this.#memory);
    this.#response = new PlainResponse(session, stream, this.#request.method === "HEAD");
    this.#response.once("close", () => {
      if (stream.queuedBytes === 0) this.#memory.close();
    });
    // The casts are safe, because these objects implement everything that the handlers use.
    const response = this.#response as unknown as ServerResponse & { req: IncomingMessage };
    onRequest(this.#request as unknown as IncomingMessage, response);
  }

  onData(bytes: Uint8Array, isEnd: boolean): void {
    this.#request.onData(bytes, isEnd, this.#response.headersSent);
  }

  onReset(): void {
    this.#memory.close();
    if (!this.#request.readableEnded) this.#request.destroy(new Error("aborted"));
    this.#response.destroy();
  }

  onSent(): void {
    if (this.#stream.isResponseEnded) this.#memory.close();
    this.#response.onSent();
  }
}

/** The subset of IncomingMessage that the handlers use. */
class PlainRequest extends Readable implements IncomingRequest {
  readonly httpVersion = "2.0";
  readonly method: string;
  url: string;
  readonly headers: IncomingHttpHeaders;
  readonly rawHeaders: string[];
  readonly socket: Socket;
  readonly #session: HandledSession;
  readonly #stream: HandledStream;
  readonly #memory: CallAccount;
  readonly #declaredBytes: number | undefined;
  #receivedBytes = 0;
  #unreadBytes = 0;
  /** The bytes that have been read, and that the client may send again once the request does not wait for memory. */
  #unacknowledgedBytes = 0;

  constructor(session: HandledSession, stream: HandledStream, headers: RequestHeaders, memory: CallAccount) {
    super();
    this.#memory = memory;
    this.#session = session;
    this.#stream = stream;
    this.socket = session.socket;
    this.method = headers.get(":method") ?? "GET";
    this.url = headers.get(":path") ?? "/";
    this.headers = toHttp1Headers(headers);
    this.rawHeaders = headers.fields.flatMap(({ name, value }) => [name, value]);
    this.#declaredBytes = Number(headers.get("content-length")) || undefined;
  }

  /** A body that arrives beside its response is a stream of requests, which the method's own pace limits. */
  onData(bytes: Uint8Array, isEnd: boolean, hasResponded: boolean): void {
    this.#receivedBytes += bytes.length;
    if (hasResponded) this.#stopReserving();
    else if (isEnd) this.#memory.request.withdraw();
    else if (this.#declaredBytes !== undefined || this.#receivedBytes > MAX_UNDECLARED_BYTES)
      this.#memory.beginUpload(this.#declaredBytes ?? UNDECLARED_REQUEST_BYTES, this);
    this.#unreadBytes += bytes.length;
    this.#memory.charge(bytes.length);
    if (bytes.length > 0) this.push(bytes);
    if (isEnd) this.push(null);
  }

  /** Called when the received part of the body has been read. Lets the client send more. */
  override _read(): void {
    if (this.#unreadBytes === 0) return;
    this.#unacknowledgedBytes += this.#unreadBytes;
    this.#memory.charge(-this.#unreadBytes);
    this.#unreadBytes = 0;
    if (!this.#memory.isUploadWaiting) this.onAdmitted();
  }

  get isIncomplete(): boolean {
    return !this.#stream.isRequestEnded;
  }

  receivedBytes(): number {
    return this.#receivedBytes;
  }

  onAdmitted(): void {
    this.#session.streams.markConsumed(this.#stream, this.#unacknowledgedBytes);
    this.#session.flushSoon();
    this.#unacknowledgedBytes = 0;
  }

  /** The handler may have acted on a part of the body, so the code does not invite the client to repeat the request. */
  refuse(): void {
    this.#session.streams.abort(this.#stream, ErrorCode.ENHANCE_YOUR_CALM);
    this.#session.flushSoon();
  }

  #stopReserving(): void {
    this.#memory.releaseShares();
    if (this.#unacknowledgedBytes > 0) this.onAdmitted();
  }
}

/**
 * Converts HTTP/2 headers to Node's format. The names are already in lower case. Fields with the same name are joined.
 */
function toHttp1Headers({ fields }: RequestHeaders): IncomingHttpHeaders {
  const headers: Record<string, string> = Object.create(null) as Record<string, string>;
  for (const { name, value } of fields) {
    if (name === ":authority") headers["host"] = value;
    else if (!name.startsWith(":") && !(name === "host" && "host" in headers)) {
      const previous = headers[name];
      headers[name] = previous === undefined ? value : `${previous}${name === "cookie" ? "; " : ", "}${value}`;
    }
  }
  return headers;
}

/** The subset of ServerResponse that the handlers use. */
class PlainResponse extends Writable implements OutgoingStream {
  statusCode = 200;
  headersSent = false;
  readonly #session: HandledSession;
  readonly #stream: HandledStream;
  readonly #hasNoBody: boolean;
  readonly #headers = new Map<string, HeaderValue>();
  /** The callback of a write that is waiting for the client to read. Calling it lets the next write proceed. */
  #pendingWriteCallback: (() => void) | undefined;

  constructor(session: HandledSession, stream: HandledStream, hasNoBody: boolean) {
    super({ decodeStrings: true });
    this.#session = session;
    this.#stream = stream;
    this.#hasNoBody = hasNoBody;
  }

  get blockedAt(): number | undefined {
    return this.#stream.blockedAt;
  }

  abort(): void {
    this.destroy();
  }

  setHeader(name: string, value: HeaderValue): this {
    this.#headers.set(name.toLowerCase(), value);
    return this;
  }

  removeHeader(name: string): void {
    this.#headers.delete(name.toLowerCase());
  }

  getHeaderNames(): string[] {
    return Array.from(this.#headers.keys());
  }

  writeHead(statusCode: number, headers: Readonly<Record<string, HeaderValue>> = {}): this {
    this.statusCode = statusCode;
    for (const [name, value] of Object.entries(headers)) this.setHeader(name, value);
    this.#sendHeaders();
    return this;
  }

  onSent(): void {
    const callback = this.#pendingWriteCallback;
    this.#pendingWriteCallback = undefined;
    callback?.();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#sendHeaders();
    if (!this.#hasNoBody) this.#session.streams.send(this.#stream, chunk);
    this.#session.flushSoon();
    if (this.#stream.queuedBytes < MAX_QUEUED_BYTES) done();
    else this.#pendingWriteCallback = done;
  }

  override _final(done: () => void): void {
    this.#sendHeaders();
    this.#session.streams.end(this.#stream, []);
    this.#session.flushSoon();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.writableFinished) this.#session.streams.reset(this.#stream, ErrorCode.INTERNAL_ERROR);
    this.#session.flushSoon();
    done(error);
  }

  #sendHeaders(): void {
    if (this.headersSent) return;
    this.headersSent = true;
    const fields: HeaderField[] = [headerField(":status", String(this.statusCode))];
    if (!this.#headers.has("date")) fields.push(headerField("date", new Date().toUTCString()));
    for (const [name, value] of this.#headers) {
      if (CONNECTION_HEADERS.has(name)) continue;
      for (const item of Array.isArray(value) ? (value as readonly string[]) : [String(value)])
        fields.push(headerField(name, item));
    }
    this.#session.streams.respond(this.#stream, fields);
  }
}
