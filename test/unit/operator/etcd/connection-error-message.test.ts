import { createServer, type Server, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { connectionErrorMessage } from "#/operator/etcd/connection-error-message.ts";
import { peerRequest } from "#/operator/etcd/peer-request.ts";

const neverRespond = (): void => {};

/**
 * Returns the error message for a peer port that handles connections with `onConnection`. If that is undefined, the
 * port is closed.
 */
async function errorMessageFor(onConnection: ((socket: Socket) => void) | undefined): Promise<string> {
  const server: Server = createServer((socket) => socket.on("error", () => {}));
  if (onConnection) server.on("connection", onConnection);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const url = `http://127.0.0.1:${String(typeof address === "object" ? address?.port : 0)}/`;
  if (!onConnection) await new Promise((resolve) => server.close(resolve));
  else onTestFinished(() => void server.close());
  const error = await peerRequest(url, { timeoutMs: onConnection === neverRespond ? 50 : 60_000 }).then(
    () => "the request succeeded",
    (reason: unknown) => reason,
  );
  return connectionErrorMessage(url, error).replace(/127\.0\.0\.1:\d+/, "x");
}

test.each<[what: string, onConnection: ((socket: Socket) => void) | undefined, text: RegExp]>([
  ["that is closed", undefined, /^x refused the connection$/],
  ["that never responds", neverRespond, /^x timed out: its node may be down/],
  ["that closes the connection", (socket) => socket.destroy(), /^x reset the connection: .* service mesh/],
  [
    "that requires TLS",
    // The TLS alert that OpenSSL sends in response to plain HTTP.
    (socket) => socket.end(Buffer.from([0x15, 0x03, 0x01, 0x00, 0x02, 0x02, 0x46])),
    /^x did not respond with plain HTTP: it may require TLS$/,
  ],
])("describes a port %s", async (_label, onConnection, text) => {
  expect(await errorMessageFor(onConnection)).toMatch(text);
});

test.each([
  ["EHOSTUNREACH", "no route to x:2380"],
  ["CERT_HAS_EXPIRED", "TLS connection to x:2380 failed: words"],
  ["DEPTH_ZERO_SELF_SIGNED_CERT", "TLS connection to x:2380 failed: words"],
  ["ENOTFOUND", "x:2380: words"],
])("describes the error code %s", (code, text) => {
  expect(connectionErrorMessage("http://x:2380/identity", Object.assign(new Error("words"), { code }))).toBe(text);
});
