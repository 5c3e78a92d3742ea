import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import type { ClientGuard } from "../ports/client-guard.ts";

/** Answers a request of plain HTTP; what it throws is a bug. */
export type HttpResponder = (request: IncomingMessage, response: ServerResponse) => void | Promise<void>;

/** How an answer is put on a port: a bug in it is answered 500, and a sender that goes away is nobody's failure. */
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
  // Node's parser may have been thrown out of its way.
  response.setHeader("Connection", "close");
  response.writeHead(500, { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" });
  response.end("Internal Server Error\n");
}

function ignore(): void {}
