import { once } from "node:events";
import { expect, test } from "vitest";
import { SocketAccounts } from "../../../../server/grpc/socket-accounts.ts";
import { ThreadSocket } from "../../../../server/main/io-threads/thread-socket.ts";

/** Creates an HTTP/1.1 connection whose handler reads nothing, and which has received as much as its buffer holds. */
function fullSocket() {
  const accounts = new SocketAccounts();
  const socket = new ThreadSocket(1, { remoteAddress: "127.0.0.1" }, { accounts, channel: { sendSignal: () => {} } });
  accounts.trackHttp1Buffers(socket.pause());
  expect(socket.heldBytes).toBe(0);
  socket.onData(Buffer.alloc(socket.readableHighWaterMark));
  return { accounts, socket, bytes: socket.readableHighWaterMark };
}

test("input that waits for the HTTP/1.1 parser counts once toward its client's memory", () => {
  const { accounts, socket, bytes } = fullSocket();
  accounts.onParsed(socket, 0);
  expect([socket.heldBytes, accounts.memory.ledger.chargedBytes]).toEqual([bytes, bytes]);
  socket.read();
  accounts.onParsed(socket, bytes);
  expect([socket.heldBytes, accounts.memory.ledger.chargedBytes]).toEqual([0, 0]);
  socket.destroy();
});

test("the input of a closed connection no longer counts", async () => {
  const { accounts, socket } = fullSocket();
  await once(socket.destroy(), "close");
  expect([socket.heldBytes, accounts.memory.ledger.chargedBytes]).toEqual([0, 0]);
});
