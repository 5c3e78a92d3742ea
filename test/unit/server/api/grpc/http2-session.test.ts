import { PassThrough } from "node:stream";
import type { Socket } from "node:net";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { concatBytes } from "#/server/lib/base/bytes.ts";
import { Http2Session, type Http2SessionOptions } from "#/server/api/grpc/http2-session.ts";
import { MAX_READ_AHEAD_BYTES, MAX_READ_AHEAD_CHUNKS } from "#/server/api/http2/frame-reader.ts";
import { BANDWIDTH_PING_DATA } from "#/server/api/http2/ping-acks.ts";
import { inputScheduler } from "#/server/lib/scheduling/connection-schedulers.ts";
import {
  TOTAL_INPUT_MS,
  TOTAL_OUTPUT_MS,
  NEW_CONNECTION_TURNS,
  CONNECTION_INPUT_MS,
} from "#/server/lib/scheduling/limits.ts";
import { BEAT_MS } from "#/server/lib/timers/beat.ts";
import { ConnectionWithoutSocket, GREETING, LIMITS } from "#/test/support/network/http2-connection.ts";
import { callHeaders, END_HEADERS, END_STREAM, frame, FRAME } from "#/test/support/network/http2-frames.ts";

const PING = frame(FRAME.ping, 0, 0, new Uint8Array(8));
const request = (index: number) => frame(FRAME.headers, END_HEADERS | END_STREAM, 2 * index + 1, callHeaders("/a"));
const RESPONSE_BYTES = 9;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  // Finish the event-loop iteration, because all sessions share one time budget per iteration.
  vi.runAllTimers();
  vi.restoreAllMocks();
  vi.useRealTimers();
});

function newSession() {
  const writes: number[] = [];
  const socket = Object.assign(new PassThrough(), { write: ({ length }: Uint8Array) => writes.push(length) > 0 });
  const events = new ConnectionWithoutSocket();
  const accounts = {
    memory: { uploads: { holdsBack: () => false, grantWideWindows: () => false } },
    forSocket: () => ({ bufferedBytes: 0, setBuffered: () => {} }),
  };
  const guarded = vi.fn<(task: () => void) => void>((task) => task());
  const session = new Http2Session({
    socket: socket as unknown as Socket,
    limits: LIMITS,
    events,
    guarded,
    accounts: accounts as unknown as Http2SessionOptions<string>["accounts"],
  });
  return { writes, socket, events, session, guarded };
}

/** Creates a session with one request in flight. `writes` records the length of each later write. */
function busySession() {
  const { writes, socket, events, session } = newSession();
  const receive = (bytes: Uint8Array): void => {
    socket.emit("data", bytes);
    vi.advanceTimersByTime(1);
  };
  receive(GREETING);
  receive(request(0));
  writes.length = 0;
  const respond = (): void => {
    session.streams.end(events.streams.get(1)!, []);
    session.flushSoon();
    vi.advanceTimersByTime(1);
  };
  return { writes, receive, respond };
}

test("a response does not wait for a delayed ping acknowledgment, which follows it", () => {
  const { writes, receive, respond } = busySession();
  receive(PING);
  respond();
  vi.advanceTimersByTime(2 * BEAT_MS);
  expect(writes).toEqual([RESPONSE_BYTES, PING.length]);
});

test("a pending request delays a ping acknowledgment only briefly", () => {
  const { writes, receive } = busySession();
  for (const count of [1, 2]) {
    receive(PING);
    vi.advanceTimersByTime(BEAT_MS + 2);
    expect(writes).toHaveLength(count);
  }
});

test("the delayed acknowledgments of all connections share one timer", () => {
  const sessions = [busySession(), busySession(), busySession()];
  for (const { receive } of sessions) receive(PING);
  expect(vi.getTimerCount()).toBe(1);
  vi.advanceTimersByTime(BEAT_MS - sessions.length - 1);
  expect(sessions.flatMap(({ writes }) => writes)).toEqual([]);
  vi.advanceTimersByTime(3);
  expect(sessions.flatMap(({ writes }) => writes)).toHaveLength(3);
});

test("acknowledges a ping immediately if no request is in flight", () => {
  const { writes, receive, respond } = busySession();
  respond();
  receive(PING);
  expect(writes).toEqual([RESPONSE_BYTES, PING.length]);
});

test("connections with a backlog share another MiB of output in each iteration", () => {
  const increment = Uint8Array.of(1, 0, 0, 0);
  const windows = [0, 1].map((stream) => frame(FRAME.window, 0, stream, increment));
  const sessions = [newSession(), newSession()];
  for (const { socket, session, events } of sessions) {
    socket.emit("data", Buffer.concat([GREETING, request(0), ...windows]));
    session.streams.sender.send(events.streams.get(1), new Uint8Array(4 * 1024 ** 2));
  }
  vi.advanceTimersToNextTimer();
  const writtenKib = () => sessions.map(({ writes }) => Math.floor(writes.reduce((a, b) => a + b) / 1024));
  expect(writtenKib()).toEqual([128 + 1024, 128]);
  const flush = vi.spyOn(Http2Session.prototype, "flushNow");
  vi.runAllTimers();
  expect(writtenKib()).toEqual([4098, 4098]);
  expect(flush.mock.calls.length).toBeLessThan(20);
});

test("a slice of received data does not retain the whole chunk", () => {
  const { socket, events } = newSession();
  const onData = vi.spyOn(events, "onData");
  const headers = frame(FRAME.headers, END_HEADERS, 1, callHeaders("/a"));
  const chunk = concatBytes([GREETING, headers, frame(FRAME.data, 0, 1, new Uint8Array(16_000))]);
  socket.emit("data", Buffer.from(chunk.buffer));
  vi.runAllTimers();
  expect(onData.mock.calls[0]?.[1].slice(0, 1).buffer.byteLength).toBe(1);
});

test("ignores buffered data that Node emits after the socket is destroyed", () => {
  const { socket, events } = newSession();
  socket.emit("data", GREETING);
  socket.destroy();
  socket.emit("data", request(0));
  vi.runAllTimers();
  expect(events.streams.size).toBe(0);
});

/**
 * Returns `connect`, which opens a connection whose requests each take `costMs` to process. `handled` records the
 * connection's name for each request, in processing order.
 */
function costlySessions() {
  let nowMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const handled: string[] = [];
  const connect = (name: string, requests: number, costMs: number): void => {
    const { socket, events } = newSession();
    events.onEvent = () => {
      nowMs += costMs;
      handled.push(name);
    };
    socket.emit("data", Buffer.concat([GREETING, ...Array.from({ length: requests }, (_, index) => request(index))]));
  };
  return { handled, connect };
}

test("limits the time spent on input in one event-loop iteration, per connection and in total, even with few frames", () => {
  const { handled, connect } = costlySessions();
  connect("first", 10, 1);
  expect(handled).toHaveLength(CONNECTION_INPUT_MS);
  for (let index = 0; index < 50; index++) connect("other", 10, 1);
  expect(handled.length).toBeLessThanOrEqual(TOTAL_INPUT_MS + CONNECTION_INPUT_MS);
  vi.runAllTimers();
  expect(handled).toHaveLength(510);
});

test("a connection with a cheap request goes ahead of those that have used up their time budget, and none of them starves", () => {
  const { handled, connect } = costlySessions();
  const names = Array.from({ length: 20 }, (_, index) => `expensive ${String(index)}`);
  for (const name of names) connect(name, 20, 10);
  while (handled.length < 100) vi.advanceTimersToNextTimer();
  const handledBefore = handled.length;
  connect("cheap", 1, 0);
  vi.runAllTimers();
  expect(handled.indexOf("cheap") - handledBefore).toBeLessThan(4);
  expect(new Set(handled.slice(50, 100))).toEqual(new Set(names));
});

const renewal = (text: string) => frame(FRAME.data, 0, 1, Buffer.from(text));

/** Creates a session whose first stream is urgent. */
function renewingSession() {
  const created = newSession();
  created.socket.emit("data", Buffer.concat([GREETING, frame(FRAME.headers, END_HEADERS, 1, callHeaders("/a"))]));
  created.session.streams.markUrgent(created.events.streams.get(1)!);
  vi.runAllTimers();
  created.events.events.length = 0;
  return created;
}

/** Queues so much input on other connections that a connection waits for many iterations. */
function overload(): void {
  const { connect } = costlySessions();
  for (let index = 0; index < 200; index++) connect("other", 1, 1);
}

test("under overload, renewals overtake other connections and their own connection's calls, which keep their order", () => {
  const { socket, events } = renewingSession();
  overload();
  socket.emit("data", Buffer.concat([request(1), renewal("a"), request(2)]));
  expect(socket.isPaused()).toBe(false);
  socket.emit("data", Buffer.concat([renewal("b"), request(3), renewal("c").subarray(0, -1)]));
  vi.advanceTimersToNextTimer();
  expect(events.events.splice(0)).toEqual(["data 1 a", "data 1 b"]);
  socket.emit("data", Buffer.from("c"));
  vi.advanceTimersToNextTimer();
  expect(events.events.splice(0)).toEqual(["data 1 c"]);
  vi.runAllTimers();
  expect(events.events).toEqual(["request 3 /a end", "request 5 /a end", "request 7 /a end"]);
});

test("a renewal does not overtake the rest of a header block that has begun", () => {
  const { socket, events } = renewingSession();
  const headers = callHeaders("/a");
  socket.emit("data", frame(FRAME.headers, END_STREAM, 3, headers.subarray(0, 2)));
  overload();
  socket.emit("data", Buffer.concat([frame(FRAME.continuation, END_HEADERS, 3, headers.subarray(2)), renewal("a")]));
  vi.runAllTimers();
  expect(events.events).toEqual(["request 3 /a end", "data 1 a"]);
});

test("the rest of a frame that has begun is not mistaken for a renewal", () => {
  const { socket, events } = renewingSession();
  const unknown = frame(99, 0, 0, Buffer.concat([request(1), renewal("payload")]));
  socket.emit("data", unknown.subarray(0, 9));
  overload();
  socket.emit("data", Buffer.concat([unknown.subarray(9), renewal("a")]));
  vi.runAllTimers();
  expect(events.events).toEqual(["data 1 a"]);
});

test.each([
  [1, MAX_READ_AHEAD_BYTES - 1, false],
  [1, MAX_READ_AHEAD_BYTES, true],
  [MAX_READ_AHEAD_CHUNKS, 9, false],
  [MAX_READ_AHEAD_CHUNKS + 1, 9, true],
])("with %i waiting chunks of %i bytes, a connection with renewals is paused: %s", (chunks, bytes, isPaused) => {
  const { socket } = renewingSession();
  overload();
  for (let index = 0; index < chunks; index++) socket.emit("data", frame(99, 0, 0, new Uint8Array(bytes - 9)));
  expect(socket.isPaused()).toBe(isPaused);
  vi.runAllTimers();
  expect(socket.isPaused()).toBe(false);
});

test("an urgent flush overtakes the output of other connections, even if an ordinary one is already queued", () => {
  const { session, events, writes } = renewingSession();
  let nowMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const others = Array.from({ length: 100 }, newSession);
  for (const { socket } of others) socket.write = () => ++nowMs > 0;
  writes.length = 0;
  session.flushSoon();
  session.streams.send(events.streams.get(1)!, Buffer.from("a"));
  session.flushSoon(true);
  vi.advanceTimersToNextTimer();
  expect([writes.length, nowMs]).toEqual([1, TOTAL_OUTPUT_MS]);
});

test.each(["end", "close"])("many connections that %s at once are closed over several iterations", (event) => {
  const sessions = Array.from({ length: 100 }, renewingSession);
  let nowMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  for (const { socket, events } of sessions) {
    events.onEvent = () => void nowMs++;
    socket.emit(event);
  }
  expect(nowMs).toBe(TOTAL_INPUT_MS);
  vi.runAllTimers();
  expect(sessions.filter(({ socket, events }) => socket.writableEnded && events.events[0] === "reset 1")).toHaveLength(
    100,
  );
});

test("a connection counts as new for its first turns", () => {
  const { socket, session } = newSession();
  socket.emit("data", GREETING);
  for (let turn = 1; turn < NEW_CONNECTION_TURNS; turn++) {
    expect(session.isNew).toBe(true);
    socket.emit("data", request(turn));
  }
  expect(session.isNew).toBe(false);
});

test.each([
  ["its keepalive ping", LIMITS.keepaliveTimeMs / 1000, GREETING, false],
  ["the end of a drain", 1, GREETING, true],
  ["the timeout for its settings", 1, new Uint8Array(0), false],
  ["a held ACK", 1, Buffer.concat([GREETING, request(0), frame(FRAME.ping, 0, 0, BANDWIDTH_PING_DATA)]), false],
])("a connection's ticks do no work until they count toward %s", (_name, expectedTicks, input, isDraining) => {
  const { socket, session, guarded } = newSession();
  socket.emit("data", input);
  if (isDraining) session.drain();
  vi.runAllTimers();
  guarded.mockClear();
  let ticks = 0;
  for (; guarded.mock.calls.length === 0 && ticks < 1000; ticks++) session.tick();
  expect(ticks).toBe(expectedTicks);
});

test("renewals that exceed their connection's time limit stay urgent", () => {
  const { socket, events } = renewingSession();
  overload();
  const startMs = performance.now();
  events.onEvent = () =>
    void vi.spyOn(performance, "now").mockReturnValue(startMs + events.events.length * CONNECTION_INPUT_MS);
  socket.emit("data", Buffer.concat([request(1), renewal("a"), renewal("b")]));
  const scheduled = vi.spyOn(inputScheduler, "waitUrgently");
  vi.advanceTimersToNextTimer();
  expect([events.events.slice(0, 2), scheduled.mock.calls.length]).toEqual([["data 1 a", "data 1 b"], 1]);
});
