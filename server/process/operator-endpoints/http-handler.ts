import type { IncomingMessage, ServerResponse } from "node:http";
import type { PeerHandler } from "../../consensus/transport/peer-http.ts";
import { after } from "../../lib/timers/after.ts";

/** The size limit of a request body, and the time limit for sending it. */
export const MAX_BODY_BYTES = 64 * 1024;
const BODY_TIMEOUT_MS = 10_000;
/** The connection is closed if a body exceeds this size. */
const MAX_READ_BYTES = 1024 * 1024;

/** An HTTP request as plain data. */
export interface SimpleRequest {
  readonly method: string;
  readonly path: string;
  /** Whether the request came over TLS. */
  readonly isEncrypted: boolean;
  /** The request body, or undefined if it was longer than `MAX_BODY_BYTES`. */
  readonly body: string | undefined;
}

export interface SimpleResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

export type SimpleHandler = (request: SimpleRequest) => Promise<SimpleResponse>;

/**
 * Adapts a function from request to response into an HTTP handler, for endpoints with small bodies. It reads the body
 * only on the paths that `needsBody` selects.
 */
export function httpHandler(handler: SimpleHandler, needsBody: (path: string) => boolean): PeerHandler {
  return async (request, response) => {
    const [path = ""] = (request.url ?? "").split("?");
    const content = needsBody(path) ? await readBody(request) : { body: "" };
    const head = { method: request.method ?? "", path, isEncrypted: "encrypted" in request.socket };
    if (content) send(request, response, await handler({ ...head, ...content }));
  };
}

function send(request: IncomingMessage, response: ServerResponse, { status, headers, body }: SimpleResponse): void {
  // Close the connection instead of reading the rest of the body.
  if (!request.complete) response.setHeader("Connection", "close");
  response.writeHead(status, { ...headers, "Content-Length": Buffer.byteLength(body) }).end(body);
}

/**
 * Reads the request body. `body` is undefined if it is too large. The result is undefined if the connection was closed
 * or timed out, so that no response is needed.
 */
async function readBody(request: IncomingMessage): Promise<Pick<SimpleRequest, "body"> | undefined> {
  const timer = after(BODY_TIMEOUT_MS, () => request.socket.destroy());
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of request as AsyncIterable<Buffer>) {
      length += chunk.length;
      if (length <= MAX_BODY_BYTES) chunks.push(chunk);
      // A body of up to `MAX_READ_BYTES` is read to its end even if it is too large, because a client that is
      // disconnected never sees the error response.
      else if (length > MAX_READ_BYTES) request.socket.destroy();
    }
  } catch {
    return undefined;
  } finally {
    timer.cancel();
  }
  return { body: length <= MAX_BODY_BYTES ? Buffer.concat(chunks).toString("utf8") : undefined };
}
