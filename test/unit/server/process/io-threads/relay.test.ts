import { once } from "node:events";
import { setImmediate as nextIteration } from "node:timers/promises";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { borrowBuffer, isBorrowedBuffer } from "#/server/lib/base/buffer-pool.ts";
import { MAX_WAITING_INPUT_BYTES } from "#/server/process/io-threads/input-throttle.ts";
import { INPUT_CREDIT_STEP, OUTPUT_WINDOW_BYTES, Signal } from "#/server/process/io-threads/protocol.ts";
import { Relay } from "#/server/process/io-threads/relay.ts";
import { POLL_MS, MIN_PROGRESS_BYTES } from "#/server/lib/memory/client-limits.ts";
import { KernelSocket } from "./kernel-socket.ts";

const POOLED_BYTES = 64 * 1024;
const CHUNK_OVERHEAD_BYTES = 512;
const sockets = [];

beforeEach(() => vi.useFakeTimers({ toFake: ["setTimeout", "setInterval", "clearInterval"] }));
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await nextIteration();
  vi.advanceTimersByTime(POLL_MS);
  const timers = vi.getTimerCount();
  vi.useRealTimers();
  if (timers > 0) throw new Error("a timer runs although all connections are closed");
});

/**
 * Creates a relay. `take` returns the values of one kind of signal since its last call. While the ring is full, each
 * function in `waiting` reports that one chunk has been copied into it.
 */
function openRelay({ spaceBytes = 0, isRingFull = false } = {}) {
  const socket = new KernelSocket(spaceBytes);
  sockets.push(socket);
  const [signals, waiting] = [new Map(), []];
  const relay = new Relay(1, socket, {
    sendSignal: (_id, signal, value) => signals.set(signal, [...(signals.get(signal) ?? []), value ?? 0]),
    sendData: (_id, _parts, onCopied) => {
      if (isRingFull) waiting.push(onCopied);
      return !isRingFull;
    },
  });
  return { socket, relay, waiting, take: (signal) => signals.get(signal)?.splice(0) ?? [] };
}

describe("input", () => {
  test("a connection reads no more input until all of its chunks are in the ring", () => {
    const { socket, waiting } = openRelay({ isRingFull: true });
    for (const chunk of ["a", "b"]) socket.emit("data", Buffer.from(chunk));
    const paused = [socket.isPaused()];
    for (const onCopied of waiting) {
      onCopied();
      paused.push(socket.isPaused());
    }
    expect(paused).toEqual([true, true, false]);
  });

  test("a connection that has used up its credit stays paused when the ring has space again", () => {
    const { socket, waiting, relay } = openRelay({ isRingFull: true });
    socket.emit("data", Buffer.alloc(INPUT_CREDIT_STEP));
    waiting[0]();
    expect(socket.isPaused()).toBe(true);
    relay.onSignal(Signal.CREDIT, 1);
    expect(socket.isPaused()).toBe(false);
  });

  test.each([
    [1, INPUT_CREDIT_STEP - 1, false],
    [1, INPUT_CREDIT_STEP, true],
    [63, 1, false],
    [64, 1, true],
  ])("after %i chunks of %i bytes, a new connection waits for credit: %s", (count, length, isPaused) => {
    const { socket } = openRelay();
    for (let n = 0; n < count; n++) socket.emit("data", Buffer.alloc(length));
    expect(socket.isPaused()).toBe(isPaused);
  });

  test("too much input that waits for the ring stops the other connections until it is in the ring", () => {
    const [uploader, other] = [openRelay({ isRingFull: true }), openRelay()];
    const handle = { reading: true, readStop: vi.fn(), readStart: vi.fn() };
    Object.assign(other.socket, { _handle: handle });
    uploader.socket.emit("data", Buffer.alloc(MAX_WAITING_INPUT_BYTES));
    expect([handle.readStop.mock.calls.length, handle.readStart.mock.calls.length]).toEqual([1, 0]);
    uploader.waiting[0]();
    expect(handle.readStart).toHaveBeenCalledOnce();
  });
});

describe("output", () => {
  test("output that waits for a stalled client keeps only its own bytes in memory", () => {
    const { socket, relay } = openRelay();
    const slab = Buffer.alloc(64 * 1024);
    for (let offset = 0; offset < 300; offset += 100) relay.write(slab.subarray(offset, offset + 100));
    expect(socket.writableBuffer.map(({ chunk }) => chunk.buffer.byteLength)).toEqual([100, 100]);
  });

  test("a chunk is not copied if it need not wait, or if it has a buffer to itself", () => {
    const { socket, relay } = openRelay();
    const chunks = [Buffer.alloc(100), borrowBuffer(POOLED_BYTES)];
    for (const chunk of chunks) relay.write(chunk);
    socket.accept(Infinity);
    expect(socket.offered.map(({ buffer }, n) => buffer === chunks[n].buffer)).toEqual([true, true]);
  });

  test("a pooled chunk returns to the pool only when the kernel has all of it", () => {
    const { socket, relay } = openRelay({ spaceBytes: POOLED_BYTES - 1 });
    const chunk = borrowBuffer(POOLED_BYTES);
    relay.write(chunk);
    expect(isBorrowedBuffer(chunk)).toBe(true);
    socket.accept(1);
    expect(isBorrowedBuffer(chunk)).toBe(false);
  });

  test("a closed connection frees its unsent chunks, but no buffer that others may use", async () => {
    const { socket, relay, take } = openRelay();
    const [slab, sent, unsent] = [Buffer.alloc(200), borrowBuffer(POOLED_BYTES), borrowBuffer(POOLED_BYTES)];
    relay.write(sent);
    socket.accept(POOLED_BYTES);
    for (const chunk of [slab.subarray(0, 100), slab.subarray(100), unsent]) relay.write(chunk);
    const copy = socket.writableBuffer[0].chunk;
    take(Signal.CREDIT);
    await once(socket.destroy(), "close");
    await nextIteration();
    expect([slab, sent, copy, unsent].map(({ length }) => length)).toEqual([200, POOLED_BYTES, 0, 0]);
    expect(take(Signal.CREDIT)).toEqual([]);
  });

  test("credit returns once half of the window is written", async () => {
    const { relay, take } = openRelay({ spaceBytes: Infinity });
    const credits = [];
    for (const length of [OUTPUT_WINDOW_BYTES / 2 - 1, 1, 1, OUTPUT_WINDOW_BYTES]) {
      relay.write(Buffer.alloc(length));
      await nextIteration();
      credits.push(take(Signal.CREDIT));
    }
    expect(credits).toEqual([[], [OUTPUT_WINDOW_BYTES / 2], [], [OUTPUT_WINDOW_BYTES + 1]]);
    expect(take(Signal.BACKLOG)).toEqual([]);
  });

  test.each([
    [OUTPUT_WINDOW_BYTES, [40_000]],
    [OUTPUT_WINDOW_BYTES + 1, []],
  ])("while %i bytes still wait, a finished write returns the credit %j", (waitingBytes, credits) => {
    const { socket, relay, take } = openRelay();
    for (const length of [40_000, waitingBytes]) relay.write(Buffer.alloc(length));
    socket.accept(40_000);
    expect(take(Signal.CREDIT)).toEqual(credits);
  });

  test("the memory of the output that the kernel refuses is reported whenever it changes", () => {
    const { socket, relay, take } = openRelay();
    const [first, second] = [1000 + CHUNK_OVERHEAD_BYTES, 300 + CHUNK_OVERHEAD_BYTES];
    relay.write(Buffer.alloc(1000).subarray(0, 100));
    relay.write(Buffer.alloc(300));
    vi.advanceTimersByTime(POLL_MS);
    expect(take(Signal.BACKLOG)).toEqual([first, first + second]);
    socket.accept(100);
    socket.accept(300);
    expect(take(Signal.BACKLOG)).toEqual([second, 0]);
  });

  test("a slow client's progress is reported at each poll, for as long as output waits", () => {
    const { socket, relay, take } = openRelay();
    relay.write(Buffer.alloc(10 * MIN_PROGRESS_BYTES));
    const reports = [0, MIN_PROGRESS_BYTES - 1, 1, 0, 9 * MIN_PROGRESS_BYTES].map((bytes) => {
      socket.accept(bytes);
      vi.advanceTimersByTime(POLL_MS);
      return take(Signal.SENT);
    });
    expect(reports).toEqual([[], [], [MIN_PROGRESS_BYTES], [], [9 * MIN_PROGRESS_BYTES]]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("all connections that write share one timer", () => {
    for (const { relay } of [openRelay(), openRelay()]) relay.write(Buffer.alloc(1));
    expect(vi.getTimerCount()).toBe(1);
  });
});

describe("the end", () => {
  test("a client's half-close is passed on, and leaves the output open", async () => {
    const { socket, take } = openRelay();
    socket.push(null);
    await nextIteration();
    expect([take(Signal.END), socket.writable]).toEqual([[0], true]);
  });

  test("the end of the output is confirmed when the kernel has all of it", async () => {
    const { socket, relay, take } = openRelay();
    relay.write(Buffer.alloc(10));
    relay.onSignal(Signal.END, 0);
    await nextIteration();
    expect(take(Signal.FINISHED)).toEqual([]);
    socket.accept(10);
    await nextIteration();
    expect([take(Signal.FINISHED), socket.writableFinished, socket.destroyed]).toEqual([[0], true, false]);
  });

  test("a close is immediate, unless output waits, which gets 20 ms", () => {
    const [idle, writing] = [openRelay(), openRelay()];
    writing.relay.write(Buffer.alloc(10));
    for (const { relay } of [idle, writing]) relay.onSignal(Signal.CLOSE, 0);
    expect(idle.socket.destroyed).toBe(true);
    vi.advanceTimersByTime(19);
    expect(writing.socket.destroyed).toBe(false);
    vi.advanceTimersByTime(1);
    expect(writing.socket.destroyed).toBe(true);
  });
});
