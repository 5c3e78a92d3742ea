import { connect } from "node:net";

/**
 * Raw HTTP requests that test the edge cases of Go's HTTP server, which accepts some requests that Node's server
 * rejects.
 */
export const RAW_HTTP_REQUESTS: Readonly<Record<string, string>> = {
  "a plain request": "GET /health HTTP/1.1\r\nHost: a\r\n\r\n",
  "two slashes before a gateway path": "POST //v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}",
  "two slashes inside the path": "POST /v3//kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}",
  "two slashes before a probe": "GET //health HTTP/1.1\r\nHost: a\r\n\r\n",
  "a parent segment": "GET /v3/../health HTTP/1.1\r\nHost: a\r\n\r\n",
  "a parent segment and a query": "GET /v3/./../health?serializable=true HTTP/1.1\r\nHost: a\r\n\r\n",
  "a trailing slash after /livez": "GET /livez/ HTTP/1.1\r\nHost: a\r\n\r\n",
  "a trailing slash": "GET /health/ HTTP/1.1\r\nHost: a\r\n\r\n",
  "the gateway prefix without a trailing slash": "GET /v3 HTTP/1.1\r\nHost: a\r\n\r\n",
  "an absolute URL": "GET http://a/health HTTP/1.1\r\nHost: a\r\n\r\n",
  "an absolute URL without a path": "GET http://a HTTP/1.1\r\nHost: a\r\n\r\n",
  "an absolute URL of the gateway":
    'POST http://a:2379/v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: 14\r\n\r\n{"key":"Zm9v"}',
  "lines that end in LF alone": "GET /health HTTP/1.1\nHost: a\n\n",
  "20 kB of headers": `GET /health HTTP/1.1\r\nHost: a\r\nX-Long: ${"a".repeat(20_000)}\r\n\r\n`,
  "3000 headers": `GET /health HTTP/1.1\r\nHost: a\r\n${"X-Many: a\r\n".repeat(3000)}\r\n`,
  "2 MB of headers": `GET /health HTTP/1.1\r\nHost: a\r\nX-Long: ${"a".repeat(2_000_000)}\r\n\r\n`,
  "HTTP/1.0": "GET /health HTTP/1.0\r\n\r\n",
  "no host": "GET /health HTTP/1.1\r\n\r\n",
  "an escaped path": "GET /%68ealth HTTP/1.1\r\nHost: a\r\n\r\n",
  "an escaped slash": "GET /v3%2Fkv HTTP/1.1\r\nHost: a\r\n\r\n",
  "a broken escape": "GET /%zz HTTP/1.1\r\nHost: a\r\n\r\n",
  asterisk: "OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n",
};

/** Sends a raw request and returns the response's status code, followed by its Location header if it has one. */
export async function statusAndLocation(endpoint: string, request: string): Promise<string> {
  const { hostname, port } = new URL(endpoint);
  const text = await new Promise<string>((resolve) => {
    let response = "";
    const socket = connect(Number(port), hostname, () => socket.write(request));
    socket.on("data", (chunk: Buffer) => {
      response += chunk.toString("latin1");
      if (response.includes("\r\n\r\n")) socket.destroy();
    });
    socket.on("error", () => undefined);
    socket.on("close", () => resolve(response));
  });
  const [status = ""] = text.split("\r\n");
  const location = /^Location: (.*)$/im.exec(text)?.[1];
  return `${status.split(" ")[1] ?? "nothing"}${location === undefined ? "" : ` ${location.trim()}`}`;
}
