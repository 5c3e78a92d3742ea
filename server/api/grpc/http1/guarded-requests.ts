import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import type { ClientGuard } from "../../../lib/ports/client-guard.ts";

/** Handles a plain HTTP request. Anything that it throws is treated as a bug. */
export type HttpResponder = (request: IncomingMessage, response: ServerResponse) => void | Promise<void>;

/**
 * Wraps a handler in an error boundary (`guard`). If the handler throws, the client gets a 500 response, or the
 * response is aborted if its headers were already sent. Errors caused by a client that disconnects are ignored.
 */
export function guardRequests(guard: ClientGuard, respond: HttpResponder): RequestListener {
  return (request, response) => {
    request.on("error", ignore);
    response.on("error", ignore);
    const name = `${String(request.method)} ${String(request.url)}`;
    guard.run({ name, fail: () => fail(response) }, () => respond(request, response));
  };
}

function fail(response: ServerResponse): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  for (const name of response.getHeaderNames()) response.removeHeader(name);
  // The exception may have left Node's parser in an inconsistent state.
  response.setHeader("Connection", "close");
  response.writeHead(500, { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" });
  response.end("Internal Server Error\n");
}

function ignore(): void {}
