import type { IncomingMessage, ServerResponse } from "node:http";

/** A request and its response, as passed to the handlers of the peer port. */
export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The request path, without the query. */
  readonly path: string;
}

/** Sends an error like Go's http.Error: plain text with a trailing newline. */
export function sendError({ request, response }: Exchange, status: number, text: string): void {
  // Close the connection instead of reading the rest of the body.
  if (!request.complete) response.setHeader("Connection", "close");
  response.writeHead(status, { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" });
  response.end(`${text}\n`);
}

export function sendBody({ response }: Exchange, contentType: string, body: string | Uint8Array, status = 200): void {
  const bytes = Buffer.from(body);
  response.writeHead(status, { "Content-Type": contentType, "Content-Length": bytes.length });
  response.end(bytes);
}

/** Checks that the request uses the given method. If not, it responds with status 405 and returns false. */
export function requireMethod(exchange: Exchange, method: "GET" | "POST"): boolean {
  if (exchange.request.method === method) return true;
  exchange.response.setHeader("Allow", method);
  sendError(exchange, 405, "Method Not Allowed");
  return false;
}
