import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { connect as connectTls, TLSSocket } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { isSendBufferFull, sentBytes } from "#/server/api/grpc/listener/sent-bytes.ts";
import { underlyingSocket } from "#/server/api/grpc/listener/underlying-socket.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

// These functions read Node's private fields. If Node changed them, a client that reads would look stalled.

/** More than the kernel's buffers hold. */
const WRITE_BYTES = 64 * 1024 * 1024;

async function socketPair(protocol) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const tcpClient = connect(server.address().port, "127.0.0.1");
  const [accepted] = await once(server, "connection");
  server.close();
  onTestFinished(() => [accepted, tcpClient].forEach((socket) => socket.destroy()));
  if (protocol === "TCP") return { accepted, socket: accepted, client: tcpClient };
  const ca = await TestCA.make(tempFolder(), "test");
  const { certFile, keyFile } = await ca.issue("server", ["127.0.0.1"]);
  const socket = new TLSSocket(accepted, { isServer: true, cert: readFileSync(certFile), key: readFileSync(keyFile) });
  const client = connectTls({ socket: tcpClient, host: "127.0.0.1", ca: readFileSync(ca.caFile) });
  await Promise.all([once(socket, "secure"), once(client, "secureConnect")]);
  return { accepted, socket, client };
}

test.each(["TCP", "TLS"])("the underlying socket of a %s connection is the accepted one", async (protocol) => {
  const { accepted, socket } = await socketPair(protocol);
  expect(underlyingSocket(socket) === accepted).toBe(true);
});

test.each(["TCP", "TLS"])("the sent bytes of a %s socket grow during one long write", async (protocol) => {
  const { socket, client } = await socketPair(protocol);
  const written = new Promise((resolve) => socket.write(Buffer.alloc(WRITE_BYTES), resolve));
  await expect.poll(() => isSendBufferFull(socket)).toBe(true);
  expect(sentBytes(socket)).toBeLessThan(WRITE_BYTES / 4);

  const chunks = client[Symbol.asyncIterator]();
  let readBytes = 0;
  while (readBytes < WRITE_BYTES / 4) readBytes += (await chunks.next()).value.length;
  expect(sentBytes(socket)).toBeGreaterThanOrEqual(readBytes);
  expect(sentBytes(socket)).toBeLessThan(WRITE_BYTES);

  while (readBytes < WRITE_BYTES) readBytes += (await chunks.next()).value.length;
  await written;
  expect(sentBytes(socket)).toBeGreaterThanOrEqual(WRITE_BYTES);
  expect(isSendBufferFull(socket)).toBe(false);
});
