import { createServer, type OutgoingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { atEnd } from "../harness/lifetime.ts";

export interface ScriptedResponse {
  readonly status?: number;
  readonly headers?: OutgoingHttpHeaders;
  readonly body: string;
}

/** Starts an HTTP server that sends these responses in turn, and then status 400. It stops at the end of the test. */
export async function scriptedServer(responses: readonly ScriptedResponse[]) {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    const { status = 200, headers, body } = responses[requests.length] ?? { status: 400, body: "" };
    requests.push(request.url ?? "");
    request.resume().on("end", () => {
      response.writeHead(status, { "content-type": "application/xml", ...headers }).end(body);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  atEnd(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`, requests };
}
