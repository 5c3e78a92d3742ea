import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { Relay } from "../../../../server/main/io-threads/relay.ts";
import { INPUT_CREDIT_STEP, Signal } from "../../../../server/main/io-threads/protocol.ts";

test("output that waits for a stalled client keeps only its own bytes in memory", () => {
  const socket = new Duplex({ read: () => undefined, write: () => undefined });
  const relay = new Relay(1, socket, { sendSignal: () => undefined });
  const slab = Buffer.alloc(64 * 1024);
  for (let offset = 0; offset < 300; offset += 100) relay.write(slab.subarray(offset, offset + 100));
  expect(socket.writableBuffer.map(({ chunk }) => chunk.buffer.byteLength)).toEqual([100, 100]);
  socket.destroy();
});

/** Creates a relay whose ring is full. Each function in `waiting` reports that one chunk has been copied into the ring. */
function relayWithFullRing() {
  const socket = new Duplex({ read: () => undefined });
  const waiting = [];
  const sendData = (_id, _parts, onCopied) => {
    waiting.push(onCopied);
    return false;
  };
  return { socket, waiting, relay: new Relay(1, socket, { sendData }) };
}

test("a connection reads no more input until all of its chunks are in the ring", () => {
  const { socket, waiting } = relayWithFullRing();
  for (const chunk of ["a", "b"]) socket.emit("data", Buffer.from(chunk));
  const paused = [socket.isPaused()];
  for (const onCopied of waiting) {
    onCopied();
    paused.push(socket.isPaused());
  }
  expect(paused).toEqual([true, true, false]);
  socket.destroy();
});

test("a connection that has used up its credit stays paused when the ring has space again", () => {
  const { socket, waiting, relay } = relayWithFullRing();
  socket.emit("data", Buffer.alloc(INPUT_CREDIT_STEP));
  waiting[0]();
  expect(socket.isPaused()).toBe(true);
  relay.onSignal(Signal.CREDIT, 1);
  expect(socket.isPaused()).toBe(false);
  socket.destroy();
});
