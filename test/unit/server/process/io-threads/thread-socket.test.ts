import { once } from "node:events";
import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { SocketAccounts } from "#/server/api/grpc/listener/socket-accounts.ts";
import {
  INPUT_CREDIT_STEP,
  INPUT_WINDOW,
  MAX_PIECE_BYTES,
  OUTPUT_WINDOW_BYTES,
  Signal,
} from "#/server/process/io-threads/protocol.ts";
import { ThreadSocket } from "#/server/process/io-threads/thread-socket.ts";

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
  expect([socket.heldBytes, accounts.memory.inputBytes]).toEqual([bytes, bytes]);
  socket.read();
  accounts.onParsed(socket, bytes);
  expect([socket.heldBytes, accounts.memory.inputBytes]).toEqual([0, 0]);
  socket.destroy();
});

test("the input of a closed connection no longer counts", async () => {
  const { accounts, socket } = fullSocket();
  await once(socket.destroy(), "close");
  expect([socket.heldBytes, accounts.memory.inputBytes]).toEqual([0, 0]);
});

/** Creates a socket. `pieces` has the parts of each piece of output, and `waiting` the callbacks of a full ring. */
function openSocket({ isRingFull = false } = {}) {
  const [accounts, signals, pieces, waiting] = [new SocketAccounts(), [], [], []];
  const channel = {
    sendSignal: (_id, ...signal) => signals.push(signal),
    sendData: (_id, parts, onCopied) => {
      pieces.push(parts);
      if (isRingFull) waiting.push(onCopied);
      return !isRingFull;
    },
  };
  const socket = new ThreadSocket(1, { remoteAddress: "127.0.0.1" }, { accounts, channel });
  onTestFinished(() => void socket.destroy());
  const lengths = () => pieces.map((parts) => parts.map(({ length }) => length));
  return { socket, accounts, memory: accounts.memory, signals, pieces, lengths, waiting };
}

test("the first credit opens the whole window, and later ones return only what was read", async () => {
  const { socket, signals } = openSocket();
  socket.resume();
  const credits = [];
  for (const length of [INPUT_CREDIT_STEP - 1025, 1, 1, INPUT_CREDIT_STEP, 1]) {
    socket.onData(Buffer.alloc(length));
    await nextIteration();
    credits.push(signals.splice(0));
  }
  expect(credits).toEqual([[], [], [[Signal.CREDIT, INPUT_WINDOW + 1023]], [[Signal.CREDIT, INPUT_CREDIT_STEP]], []]);
  expect(socket.bytesRead).toBe(2 * INPUT_CREDIT_STEP - 1022);
});

test("unread input counts toward the account that the connection has when it arrives", () => {
  const { socket, accounts, memory, signals } = openSocket();
  const counted = [socket.readableHighWaterMark - 1, 1, 10, "release", 100, 200].map((step) => {
    if (step === "release") accounts.release(socket);
    else socket.onData(Buffer.alloc(step));
    return [socket.heldBytes, memory.inputBytes];
  });
  expect(counted).toEqual([0, 1, 11, 0, 100, 300].map((bytes) => [bytes, bytes]));
  expect(signals).toEqual([]);
  socket.read();
  expect([socket.heldBytes, memory.inputBytes]).toEqual([0, 0]);
});

test("a handshake counts as input, and a backlog as an unsent response", () => {
  const { socket, memory } = openSocket();
  const counted = [
    [Signal.CHARGE, 7],
    [Signal.BACKLOG, 500],
    [Signal.BACKLOG, 200],
    [Signal.SENT, 30],
    [Signal.SENT, 4],
    [Signal.BACKLOG, 0],
  ].map(([signal, value]) => {
    socket.onSignal(signal, value);
    return `${memory.inputBytes} ${memory.responses.usedBytes} ${socket.sentBytes}`;
  });
  expect(counted).toEqual(["7 0 0", "7 500 0", "7 200 0", "7 200 30", "7 200 34", "7 0 34"]);
});

test("a write completes once no more than the window remains in the thread", async () => {
  const { socket } = openSocket();
  const onWritten = vi.fn();
  socket.write(Buffer.alloc(OUTPUT_WINDOW_BYTES + 2), onWritten);
  socket.onSignal(Signal.CREDIT, 1);
  await nextIteration();
  expect(onWritten).not.toHaveBeenCalled();
  socket.onSignal(Signal.CREDIT, 1);
  socket.onSignal(Signal.CREDIT, 1);
  await nextIteration();
  expect([onWritten.mock.calls, socket.destroyed]).toEqual([[[null]], false]);
});

test("output stays in the main thread until the thread's backlog is gone", () => {
  const { socket, lengths } = openSocket();
  socket.onSignal(Signal.BACKLOG, 2);
  socket.write("abc");
  socket.onSignal(Signal.BACKLOG, 1);
  expect(lengths()).toEqual([]);
  socket.onSignal(Signal.BACKLOG, 0);
  expect([lengths(), socket.writableLength]).toEqual([[[3]], 0]);
});

test("a write does not complete while the channel still needs its buffer", () => {
  const { socket, waiting } = openSocket({ isRingFull: true });
  socket.write("abc");
  socket.onSignal(Signal.CREDIT, 0);
  expect(socket.writableLength).toBe(3);
  waiting[0]();
  expect(socket.writableLength).toBe(0);
});

test.each([
  [[0], []],
  [[5, 0, 7], [[5, 7]]],
  [[MAX_PIECE_BYTES], [[MAX_PIECE_BYTES]]],
  [
    [MAX_PIECE_BYTES, 1],
    [[MAX_PIECE_BYTES], [1]],
  ],
  [[2 * MAX_PIECE_BYTES + 1], [[MAX_PIECE_BYTES], [MAX_PIECE_BYTES], [1]]],
  [
    [10, MAX_PIECE_BYTES, 3],
    [
      [10, MAX_PIECE_BYTES - 10],
      [10, 3],
    ],
  ],
])("chunks of %j bytes cross in the pieces %j, each after the credit for the last", (chunkLengths, expected) => {
  const { socket, pieces, lengths } = openSocket();
  const chunks = chunkLengths.map((length, n) => Buffer.alloc(length, `chunk ${n}`));
  socket.cork();
  for (const chunk of chunks) socket.write(chunk);
  socket.uncork();
  for (const [n] of expected.entries()) {
    expect(pieces).toHaveLength(n + 1);
    socket.onSignal(Signal.CREDIT, Buffer.concat(pieces[n]).length);
  }
  expect([lengths(), socket.writableLength]).toEqual([expected, 0]);
  expect(Buffer.concat(pieces.flat()).equals(Buffer.concat(chunks))).toBe(true);
});

test("a string is sent in its encoding", () => {
  const { socket, pieces } = openSocket();
  socket.write("é", "latin1");
  socket.write("é");
  expect(pieces).toEqual([[Buffer.of(0xe9)], [Buffer.of(0xc3, 0xa9)]]);
});

test("the output finishes only when the thread confirms its end", async () => {
  const { socket, signals } = openSocket();
  socket.end();
  await nextIteration();
  expect([signals, socket.writableFinished]).toEqual([[[Signal.END]], false]);
  socket.onSignal(Signal.FINISHED, 0);
  await nextIteration();
  expect([socket.writableFinished, socket.destroyed]).toEqual([true, false]);
});

test("the end of the input is noticed although nothing reads", async () => {
  const { socket } = openSocket();
  socket.allowHalfOpen = true;
  socket.onSignal(Signal.END, 0);
  await nextIteration();
  expect([socket.readableEnded, socket.destroyed]).toEqual([true, false]);
});

test.each([
  ["the thread", (socket) => socket.onSignal(Signal.CLOSE, 0), "the connection is closed", []],
  ["an error", (socket) => socket.destroy(new Error("evicted")), "evicted", ["evicted"]],
])("a close by %s fails the current write once, and drops its rest", async (_, close, reason, errors) => {
  const { socket, signals, pieces } = openSocket();
  const [onWritten, onError, onClose] = [vi.fn(), vi.fn(), vi.fn()];
  socket.on("error", ({ message }) => onError(message)).on("close", onClose);
  socket.write(Buffer.alloc(MAX_PIECE_BYTES + 1), onWritten);
  close(socket);
  socket.onSignal(Signal.CREDIT, MAX_PIECE_BYTES);
  await nextIteration();
  expect(onWritten.mock.calls).toEqual([[new Error(reason)]]);
  expect([onError.mock.calls.flat(), onClose.mock.calls]).toEqual([errors, [[errors.length > 0]]]);
  expect([signals, pieces.length]).toEqual([[[Signal.CLOSE]], 1]);
});
