import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { concatBytes } from "#/server/lib/base/bytes.ts";
import { headerField } from "#/server/api/http2/header-field.ts";
import { BANDWIDTH_PING_DATA, MAX_HELD_ACK_TICKS } from "#/server/api/http2/ping-acks.ts";
import { ConnectionWithoutSocket, GREETING } from "#/test/support/network/http2-connection.ts";
import { callHeaders, END_HEADERS, END_STREAM, frame, FRAME, PREFACE } from "#/test/support/network/http2-frames.ts";

const PADDED = 8;
const PRIORITY = 0x20;
const ACK = 1;
const EMPTY = new Uint8Array(0);
const HEADERS = callHeaders("/a");
const OK = [headerField(":status", "200")];
const STATUS = [headerField("grpc-status", "0")];

const text = (value: string): Uint8Array => Buffer.from(value, "latin1");
const uint32 = (value: number): Uint8Array => Buffer.from(Uint32Array.of(value).buffer).toReversed();
const request = (id: number, flags = END_HEADERS): Uint8Array => frame(FRAME.headers, flags, id, HEADERS);
const completeRequest = (id: number): Uint8Array => request(id, END_HEADERS | END_STREAM);
const setting = (id: number, value: number): Uint8Array =>
  frame(FRAME.settings, 0, 0, concatBytes([Uint8Array.of(0, id), uint32(value)]));

function establishedConnection(
  limits: ConstructorParameters<typeof ConnectionWithoutSocket>[0] = {},
): ConnectionWithoutSocket {
  const client = new ConnectionWithoutSocket(limits).receive(GREETING);
  expect(client.sent()).toEqual(["SETTINGS 0", "WINDOW_UPDATE 0 983041", "SETTINGS 0 ack"]);
  return client;
}

describe("protocol violations close the connection or reset the stream, following the h2spec cases", () => {
  const open = request(1);
  const trailers = frame(FRAME.headers, END_HEADERS | END_STREAM, 1, EMPTY);
  const cases: readonly (readonly [section: string, what: string, frames: readonly Uint8Array[], outcome: string])[] = [
    [
      "4.2",
      "a frame that is longer than allowed",
      [frame(FRAME.data, 0, 1, new Uint8Array(16_385))],
      "FRAME_SIZE_ERROR",
    ],
    ["4.3", "a malformed header block", [frame(FRAME.headers, 5, 1, Uint8Array.of(0x80))], "COMPRESSION_ERROR"],
    [
      "4.3",
      "another frame within a header block",
      [request(1, 0), frame(FRAME.data, 0, 1, text("a"))],
      "PROTOCOL_ERROR",
    ],
    ["4.3", "headers of another stream within a block", [request(1, 0), request(3)], "PROTOCOL_ERROR"],
    ["5.1", "DATA for an idle stream", [frame(FRAME.data, 0, 1, text("a"))], "PROTOCOL_ERROR"],
    ["5.1", "RST_STREAM for an idle stream", [frame(FRAME.reset, 0, 1, uint32(8))], "PROTOCOL_ERROR"],
    ["5.1", "WINDOW_UPDATE for an idle stream", [frame(FRAME.window, 0, 1, uint32(8))], "PROTOCOL_ERROR"],
    ["5.1", "CONTINUATION for an idle stream", [frame(FRAME.continuation, 4, 1, HEADERS)], "PROTOCOL_ERROR"],
    [
      "5.1",
      "DATA after the request's end",
      [completeRequest(1), frame(FRAME.data, 0, 1, text("a"))],
      "RST_STREAM 1 STREAM_CLOSED",
    ],
    ["5.1", "HEADERS after the request's end", [completeRequest(1), trailers], "RST_STREAM 1 STREAM_CLOSED"],
    [
      "5.1",
      "DATA after a reset",
      [open, frame(3, 0, 1, uint32(8)), frame(0, 0, 1, text("a"))],
      "RST_STREAM 1 STREAM_CLOSED",
    ],
    ["5.1", "HEADERS after a reset", [open, frame(3, 0, 1, uint32(8)), open], "STREAM_CLOSED"],
    ["5.1.1", "an even stream ID", [request(2)], "PROTOCOL_ERROR"],
    ["5.1.1", "a decreasing stream ID", [request(5), request(3)], "STREAM_CLOSED"],
    ["6.1", "DATA on stream 0", [frame(FRAME.data, 0, 0, text("a"))], "PROTOCOL_ERROR"],
    ["6.1", "more padding than data", [open, frame(FRAME.data, PADDED, 1, Uint8Array.of(2, 0))], "PROTOCOL_ERROR"],
    ["6.2", "HEADERS on stream 0", [request(0)], "PROTOCOL_ERROR"],
    ["6.2", "more padding than headers", [frame(FRAME.headers, 4 | PADDED, 1, Uint8Array.of(9, 0))], "PROTOCOL_ERROR"],
    ["6.2", "a truncated priority", [frame(FRAME.headers, 4 | PRIORITY, 1, Uint8Array.of(9, 0))], "PROTOCOL_ERROR"],
    ["6.3", "PRIORITY on stream 0", [frame(FRAME.priority, 0, 0, new Uint8Array(5))], "PROTOCOL_ERROR"],
    ["6.3", "PRIORITY of a wrong length", [frame(FRAME.priority, 0, 1, new Uint8Array(4))], "FRAME_SIZE_ERROR"],
    ["6.4", "RST_STREAM on stream 0", [frame(FRAME.reset, 0, 0, uint32(8))], "PROTOCOL_ERROR"],
    ["6.4", "RST_STREAM of a wrong length", [open, frame(FRAME.reset, 0, 1, new Uint8Array(3))], "FRAME_SIZE_ERROR"],
    [
      "6.5",
      "a SETTINGS acknowledgment with a payload",
      [frame(FRAME.settings, ACK, 0, new Uint8Array(6))],
      "FRAME_SIZE_ERROR",
    ],
    ["6.5", "SETTINGS on a stream", [frame(FRAME.settings, 0, 1, EMPTY)], "PROTOCOL_ERROR"],
    ["6.5", "truncated SETTINGS", [frame(FRAME.settings, 0, 0, new Uint8Array(3))], "FRAME_SIZE_ERROR"],
    ["6.5.2", "SETTINGS_ENABLE_PUSH of 2", [setting(2, 2)], "PROTOCOL_ERROR"],
    ["6.5.2", "SETTINGS_INITIAL_WINDOW_SIZE above the maximum window", [setting(4, 2 ** 31)], "FLOW_CONTROL_ERROR"],
    ["6.5.2", "SETTINGS_MAX_FRAME_SIZE below the minimum", [setting(5, 16_383)], "PROTOCOL_ERROR"],
    ["6.5.2", "SETTINGS_MAX_FRAME_SIZE above the maximum", [setting(5, 2 ** 24)], "PROTOCOL_ERROR"],
    ["6.6", "PUSH_PROMISE from a client", [open, frame(5, 4, 1, uint32(2))], "PROTOCOL_ERROR"],
    ["6.7", "PING on a stream", [frame(FRAME.ping, 0, 1, new Uint8Array(8))], "PROTOCOL_ERROR"],
    ["6.7", "PING of a wrong length", [frame(FRAME.ping, 0, 0, new Uint8Array(6))], "FRAME_SIZE_ERROR"],
    ["6.9", "WINDOW_UPDATE of a wrong length", [frame(FRAME.window, 0, 0, new Uint8Array(3))], "FRAME_SIZE_ERROR"],
    ["6.9", "a connection's window grows by 0", [frame(FRAME.window, 0, 0, uint32(0))], "PROTOCOL_ERROR"],
    [
      "6.9",
      "a stream's window grows by 0",
      [open, frame(FRAME.window, 0, 1, uint32(0))],
      "RST_STREAM 1 PROTOCOL_ERROR",
    ],
    [
      "6.9.1",
      "a connection's window above the maximum",
      [frame(FRAME.window, 0, 0, uint32(2 ** 31 - 1))],
      "FLOW_CONTROL_ERROR",
    ],
    [
      "6.9.1",
      "a stream's window above the maximum",
      [open, frame(FRAME.window, 0, 1, uint32(2 ** 31 - 1))],
      "RST_STREAM 1 FLOW_CONTROL_ERROR",
    ],
    [
      "6.9.2",
      "all streams' windows above the maximum",
      [open, frame(8, 0, 1, uint32(2 ** 31 - 1 - 65_535)), setting(4, 65_536)],
      "FLOW_CONTROL_ERROR",
    ],
    ["6.10", "CONTINUATION after a block's end", [open, frame(FRAME.continuation, 4, 1, HEADERS)], "PROTOCOL_ERROR"],
    ["8.1", "trailers without END_STREAM", [open, open], "RST_STREAM 1 PROTOCOL_ERROR"],
    [
      "8.1.2",
      "a header name with a capital letter",
      [frame(1, 5, 1, Uint8Array.of(0, 1, 0x41, 0))],
      "RST_STREAM 1 PROTOCOL_ERROR",
    ],
  ];
  test.each(cases)("%s %s", (_section, _label, frames, outcome) => {
    const client = establishedConnection().receive(...frames);
    const errorFrames = client.sent().filter((line) => /^(GOAWAY|RST_STREAM)/.test(line));
    expect(errorFrames).toHaveLength(1);
    expect(errorFrames[0]).toContain(outcome);
    expect(client.connection.isFinished).toBe(!outcome.startsWith("RST_STREAM"));
    // A stream error affects only that stream, so the next request is served.
    if (outcome.startsWith("RST_STREAM"))
      expect(client.receive(completeRequest(9)).events.at(-1)).toBe("request 9 /a end");
  });

  test("rejects a client that does not start with the preface and SETTINGS", () => {
    const http1Client = new ConnectionWithoutSocket().receive(text("GET / HTTP/1.1\r\n\r\n"));
    expect(http1Client.sent().at(-1)).toBe("GOAWAY 0 0 PROTOCOL_ERROR invalid HTTP/2 connection preface");
    const withoutSettings = new ConnectionWithoutSocket().receive(PREFACE, request(1));
    expect(withoutSettings.sent().at(-1)).toBe("GOAWAY 0 0 PROTOCOL_ERROR the first frame is not SETTINGS");
  });
});

test("accepts padding, priorities, unknown frames and settings, trailers and an early GOAWAY, as Go's server does", () => {
  const client = establishedConnection().receive(
    frame(
      FRAME.headers,
      END_HEADERS | PADDED | PRIORITY,
      1,
      concatBytes([Uint8Array.of(2, 0, 0, 0, 1, 16), HEADERS, new Uint8Array(2)]),
    ),
    frame(FRAME.data, PADDED, 1, text("\x03abc\0\0\0")),
    frame(FRAME.priority, 0, 7, new Uint8Array(5)),
    frame(0x16, 0xff, 1, text("?")),
    setting(0x99, 5),
    frame(FRAME.goAway, 0, 0, concatBytes([uint32(0), uint32(2), text("bye")])),
    frame(FRAME.headers, END_HEADERS | END_STREAM, 1, EMPTY),
    request(3, END_STREAM),
    frame(FRAME.continuation, 0, 3, EMPTY),
    frame(FRAME.continuation, END_HEADERS, 3, EMPTY),
  );
  expect(client.events).toEqual(["request 1 /a", "data 1 abc", "data 1  end", "request 3 /a end"]);
  expect(client.connection.isFinished).toBe(false);
});

test("produces the same events and responses wherever the input is split", async () => {
  const body = text("x".repeat(300));
  const input = concatBytes([
    GREETING,
    request(1, 0),
    frame(FRAME.continuation, END_HEADERS, 1, EMPTY),
    frame(FRAME.data, 0, 1, body),
    completeRequest(3),
    frame(FRAME.ping, 0, 0, new Uint8Array(8)),
    frame(FRAME.data, END_STREAM, 1, EMPTY),
    request(5),
    frame(FRAME.reset, 0, 5, uint32(8)),
    frame(FRAME.data, 0, 9, EMPTY),
  ]);
  const run = (splitOffsets: readonly number[]): unknown => {
    const client = new ConnectionWithoutSocket();
    client.onEvent = (stream, line) => {
      if (!line.endsWith("end")) return;
      client.connection.streams.respond(stream, OK);
      client.connection.streams.send(stream, text("answer"));
      client.connection.streams.end(stream, STATUS);
    };
    const offsets = [...new Set(splitOffsets)].toSorted((a, b) => a - b);
    for (const [i, end] of [...offsets, input.length].entries())
      client.receive(input.subarray(offsets[i - 1] ?? 0, end));
    return { events: client.events, sent: client.sent() };
  };
  const expected = run([]);
  expect(expected).toMatchObject({ events: expect.arrayContaining(["request 5 /a", "reset 5"]) as unknown });
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 0, max: input.length }), { maxLength: 60 }), (splitOffsets) => {
      expect(run(splitOffsets)).toEqual(expected);
    }),
  );
  expect(run(Array.from(input, (_, i) => i))).toEqual(expected);
});

test("a response waits for flow-control credit, and its trailers wait for the body", () => {
  const client = establishedConnection().receive(setting(4, 10), completeRequest(1));
  const { streams } = client.connection;
  const stream = client.streams.get(1);
  if (!stream) throw new Error("the stream was not opened");
  streams.respond(stream, OK);
  streams.send(stream, new Uint8Array(25));
  streams.end(stream, STATUS);
  expect(client.sent()).toEqual(["SETTINGS 0 ack", "HEADERS 1", "DATA 1 10"]);
  expect(client.receive(frame(FRAME.window, 0, 1, uint32(8))).sent()).toEqual(["DATA 1 8"]);
  // The client shrinks the initial window and then grows it again.
  expect(client.receive(setting(4, 0)).sent()).toEqual(["SETTINGS 0 ack"]);
  expect(client.receive(frame(FRAME.window, 0, 1, uint32(10))).sent()).toEqual([]);
  expect(client.receive(setting(4, 100)).sent()).toEqual(["SETTINGS 0 ack", "DATA 1 7", "HEADERS 1 end"]);
  expect(streams.size).toBe(0);
});

test("sends no data after the client shrinks the window to zero, even if the response is already queued", () => {
  const client = establishedConnection().receive(completeRequest(1), completeRequest(3));
  const [first, second] = [client.streams.get(1), client.streams.get(3)];
  // The first response uses up the connection's window.
  if (first) client.connection.streams.send(first, new Uint8Array(65_535));
  client.sent();
  if (second) client.connection.streams.send(second, new Uint8Array(2000));
  expect(client.receive(setting(4, 0), frame(FRAME.window, 0, 0, uint32(100_000))).sent()).toEqual(["SETTINGS 0 ack"]);
  expect(client.receive(setting(4, 1500)).sent()).toEqual(["SETTINGS 0 ack", "DATA 3 1500"]);
});

test("does not treat the pings and window updates needed to read a large response as a flood", () => {
  const client = establishedConnection({ minPingIntervalMs: 5000 }).receive(completeRequest(1));
  const stream = client.streams.get(1);
  if (stream) client.connection.streams.send(stream, new Uint8Array(50_000_000));
  let bytes = 0;
  while (bytes < 50_000_000) {
    const sent = client
      .sent()
      .reduce((sum, line) => sum + (line.startsWith("DATA") ? Number(line.split(" ")[2]) : 0), 0);
    expect(sent).toBeGreaterThan(0);
    bytes += sent;
    const increment = uint32(sent);
    client.receive(
      frame(FRAME.window, 0, 0, increment),
      frame(FRAME.window, 0, 1, increment),
      frame(FRAME.ping, 0, 0, new Uint8Array(8)),
    );
  }
  expect(client.connection.isFinished).toBe(false);
});

test("serves streams round-robin and limits each socket write so that a small response is not delayed", () => {
  const client = establishedConnection().receive(
    setting(4, 2 ** 30),
    frame(FRAME.window, 0, 0, uint32(2 ** 30)),
    completeRequest(1),
    completeRequest(3),
    completeRequest(5),
  );
  client.sent();
  for (const id of [1, 3]) {
    const stream = client.streams.get(id);
    if (stream) client.connection.streams.send(stream, new Uint8Array(2_000_000));
  }
  const first = concatBytes(client.connection.takeOutput());
  expect(first.length).toBeLessThan(160 * 1024);
  const small = client.streams.get(5);
  if (small) client.connection.streams.send(small, text("event"));
  const lines = client.sent();
  expect(lines.indexOf("DATA 5 5")).toBeLessThan(3);
  const order = lines.filter((line) => line.endsWith("16384")).slice(0, 40);
  expect(order.every((line, i) => i === 0 || line !== order[i - 1])).toBe(true);
  expect(client.events.filter((line) => line.startsWith("sent"))).toEqual(["sent 1", "sent 3"]);
});

test("extends a stream's window only by the consumed bytes, and resets a stream that exceeds it", () => {
  const client = establishedConnection().receive(request(1), request(3));
  const chunk = frame(FRAME.data, 0, 1, new Uint8Array(16_000));
  client.receive(chunk, chunk, chunk);
  expect(client.sent()).toEqual([]);
  const stream = client.streams.get(1);
  if (stream) client.connection.streams.markConsumed(stream, 48_000);
  expect(client.sent()).toEqual(["WINDOW_UPDATE 1 48000"]);
  client.receive(chunk, chunk, chunk, chunk);
  expect(client.sent()).toEqual([]);
  expect(client.receive(chunk).sent()).toEqual(["RST_STREAM 1 FLOW_CONTROL_ERROR"]);
  expect(client.events.slice(-1)).toEqual(["reset 1"]);
});

test("after the window has shrunk, a stream gets back what was consumed, and data in transit is still accepted", () => {
  const client = establishedConnection().receive(request(1), request(3));
  const [first, second] = [1, 3].map((id) => frame(FRAME.data, 0, id, new Uint8Array(16_000))) as [
    Uint8Array,
    Uint8Array,
  ];
  const { streams } = client.receive(first, second).connection;
  const consume = (bytes: number): string[] => {
    for (const stream of client.streams.values()) if (stream.id === 1) streams.markConsumed(stream, bytes);
    return client.sent();
  };
  expect(consume(10_000)).toEqual([]);
  streams.announceWindow(4000);
  expect(client.receive(second, second, second).sent()).toEqual(["SETTINGS 0", "WINDOW_UPDATE 1 10000"]);
  expect([consume(1999), consume(1)]).toEqual([[], ["WINDOW_UPDATE 1 2000"]]);
});

test("resets the stream if the response ends before the request, and ignores later frames on it", () => {
  const client = establishedConnection().receive(request(1));
  const stream = client.streams.get(1);
  if (stream) client.connection.streams.end(stream, STATUS);
  expect(client.sent()).toEqual(["HEADERS 1 end", "RST_STREAM 1 NO_ERROR"]);
  client.receive(frame(FRAME.data, 0, 1, text("late")), frame(FRAME.headers, END_HEADERS | END_STREAM, 1, EMPTY));
  expect(client.sent()).toEqual([]);
  expect(client.connection.isFinished).toBe(false);
});

test("allows any number of canceled calls, but closes a connection that sends many frames without a request", () => {
  const busy = establishedConnection();
  for (let id = 1; id < 100_000; id += 2) busy.receive(request(id), frame(FRAME.reset, 0, id, uint32(8)));
  expect([busy.connection.isFinished, busy.connection.streams.size]).toEqual([false, 0]);
  const idle = establishedConnection();
  for (let i = 0; i < 11_000; i++) idle.receive(frame(FRAME.settings, ACK, 0, EMPTY));
  expect(idle.sent()).toEqual(["GOAWAY 0 0 ENHANCE_YOUR_CALM too many frames without a request"]);
});

test("resets the stream for an oversized header list, and closes the connection for one far over the limit", () => {
  // Each field takes 4 bytes on the wire, but HPACK counts it as more than 32.
  const block = Buffer.alloc(16_000, Uint8Array.of(0x40, 1, 0x61, 0));
  const tooLong = establishedConnection({ maxHeaderListBytes: 100_000 }).receive(frame(FRAME.headers, 5, 1, block));
  expect(tooLong.sent()).toEqual(["RST_STREAM 1 FRAME_SIZE_ERROR"]);
  const farTooLong = establishedConnection({ maxHeaderListBytes: 50_000 }).receive(frame(FRAME.headers, 5, 1, block));
  expect(farTooLong.sent()).toEqual(["GOAWAY 0 0 ENHANCE_YOUR_CALM header list too large"]);
});

test("closes a connection that changes the windows of thousands of streams hundreds of times", () => {
  const client = establishedConnection({ maxConcurrentStreams: 10_000 });
  for (let id = 1; id < 20_000; id += 2) client.receive(request(id));
  for (let i = 0; i < 50; i++) client.receive(setting(4, 60_000 + i));
  expect(client.connection.isFinished).toBe(false);
  for (let i = 0; i < 500; i++) client.receive(setting(4, 60_000 + i));
  expect(client.sent().at(-1)).toMatch(/^GOAWAY .* ENHANCE_YOUR_CALM too many frames/);
});

test("cancels the streams of a closed connection in batches, and sends no more responses", () => {
  const client = establishedConnection({ maxConcurrentStreams: 1000 });
  for (let id = 1; id < 2000; id += 2) client.receive(request(id));
  client.events = [];
  client.connection.close();
  expect([client.events.length, client.connection.streams.size]).toEqual([64, 0]);
  const last = client.streams.get(1999);
  if (last) client.connection.streams.end(last, STATUS);
  expect(client.sent()).toEqual([]);
  while (client.connection.cancelNextBatch());
  expect(client.events).toEqual(Array.from({ length: 1000 }, (_, i) => `reset ${String(2 * i + 1)}`));
});

test("stops reading from a client that does not read its responses", () => {
  const client = establishedConnection();
  client.onEvent = (stream) => client.connection.streams.end(stream, [headerField("x", "y".repeat(100))]);
  client.connection.receive(concatBytes(Array.from({ length: 5000 }, (_, i) => completeRequest(2 * i + 1))));
  const requests = (): readonly string[] => client.events.filter((line) => line.startsWith("request"));
  expect(client.connection.advance(0, Infinity)).toBe(true);
  expect(requests().length).toBeLessThan(3000);
  client.connection.takeOutput();
  expect(client.connection.advance(0, Infinity)).toBe(true);
  client.connection.takeOutput();
  expect(client.connection.advance(0, Infinity)).toBe(false);
  expect(requests()).toHaveLength(5000);
});

test("discards the unsent responses of canceled streams", () => {
  const client = establishedConnection();
  client.onEvent = (stream, line) => {
    if (line.startsWith("request")) client.connection.streams.send(stream, new Uint8Array(70_000));
  };
  for (let id = 1; id < 20; id += 2) client.receive(completeRequest(id), frame(FRAME.reset, 0, id, uint32(8)));
  client.sent();
  client.receive(frame(FRAME.window, 0, 0, uint32(1_000_000)));
  expect(client.connection.hasOutput).toBe(false);
});

test("processes no more frames in one call to advance than the given limit", () => {
  const client = establishedConnection();
  client.connection.receive(concatBytes(Array.from({ length: 5 }, (_, i) => completeRequest(2 * i + 1))));
  expect(client.connection.advance(0, 2)).toBe(true);
  expect(client.events).toHaveLength(2);
  expect(client.connection.advance(0, 10)).toBe(false);
  expect(client.events).toHaveLength(5);
});

test("closes the connection if the client pings too often, unless the server sent data between the pings", () => {
  const ping = frame(FRAME.ping, 0, 0, new Uint8Array(8));
  const client = establishedConnection({ minPingIntervalMs: 5000 }).receive(request(1));
  for (let i = 0; i < 5; i++) {
    const stream = client.streams.get(1);
    if (stream) client.connection.streams.send(stream, text("event"));
    client.receive(ping);
  }
  client.nowMs += 5000;
  client.receive(ping, ping).connection.endPingAckDelay();
  client.sent();
  expect(client.receive(ping, ping).sent()).toEqual([
    "PING 0 ack",
    "PING 0 ack",
    "GOAWAY 0 1 ENHANCE_YOUR_CALM too_many_pings",
  ]);
  expect(client.events.at(-1)).toBe("reset 1");
});

test("pings an idle client and closes the connection if it does not respond", () => {
  const client = establishedConnection({ keepaliveTimeMs: 3000, keepaliveTimeoutMs: 2000 }).receive(request(1));
  const tick = (): string[] => {
    client.connection.tick();
    return client.sent();
  };
  expect([tick(), tick(), tick()]).toEqual([[], [], ["PING 0"]]);
  client.receive(frame(FRAME.ping, ACK, 0, new Uint8Array(8)));
  expect([tick(), tick(), tick(), tick(), tick()]).toEqual([[], [], ["PING 0"], [], []]);
  expect(client.connection.isFinished).toBe(false);
  tick();
  expect([client.connection.isFinished, client.events.at(-1)]).toEqual([true, "reset 1"]);
});

test("a draining connection completes started and in-transit requests, and refuses later ones", () => {
  const client = establishedConnection().receive(completeRequest(1));
  client.connection.drain();
  expect(client.sent()).toEqual(["GOAWAY 0 2147483647 NO_ERROR", "PING 0"]);
  client.receive(completeRequest(3), frame(FRAME.ping, ACK, 0, text("draining")), completeRequest(5));
  expect(client.sent()).toEqual(["GOAWAY 0 3 NO_ERROR", "RST_STREAM 5 REFUSED_STREAM"]);
  for (const id of [1, 3]) {
    expect(client.connection.isFinished).toBe(false);
    const stream = client.streams.get(id);
    if (stream) client.connection.streams.end(stream, STATUS);
  }
  expect(client.connection.isFinished).toBe(true);
  const silent = establishedConnection();
  silent.connection.drain();
  for (let i = 0; i < 5; i++) silent.connection.tick();
  expect(silent.connection.isFinished).toBe(true);
});

test("refuses streams beyond the concurrency limit", () => {
  const client = establishedConnection({ maxConcurrentStreams: 1 }).receive(request(1), request(3));
  expect(client.sent()).toEqual(["RST_STREAM 3 REFUSED_STREAM"]);
  expect(client.events).toEqual(["request 1 /a"]);
});

test("a body does not retain the other frames that arrived in the same chunk", () => {
  const client = establishedConnection();
  const bufferSizes: number[] = [];
  client.onData = (_, bytes) => void bufferSizes.push(bytes.buffer.byteLength);
  client.receive(request(1), frame(FRAME.data, 0, 1, new Uint8Array(4096)), frame(99, 0, 0, new Uint8Array(16_000)));
  expect(bufferSizes).toEqual([4096]);
});

test("delays one ping acknowledgment while a request is open, also past response data", () => {
  const ping = frame(FRAME.ping, 0, 0, new Uint8Array(8));
  const client = establishedConnection();
  expect(client.receive(ping).sent()).toEqual(["PING 0 ack"]);
  expect(client.receive(completeRequest(1), ping).sent()).toEqual([]);
  client.connection.streams.send(client.streams.get(1)!, text("event"));
  expect(client.sent()).toHaveLength(1);
  client.connection.endPingAckDelay();
  expect(client.sent()).toEqual(["PING 0 ack"]);
  expect(client.receive(ping, ping).sent()).toEqual(["PING 0 ack", "PING 0 ack"]);
});

test("acknowledges pings immediately while response data waits for the client's window", () => {
  const ping = frame(FRAME.ping, 0, 0, new Uint8Array(8));
  const client = establishedConnection().receive(completeRequest(1), ping);
  client.connection.streams.send(client.streams.get(1)!, new Uint8Array(100_000));
  expect(client.sent()).toContain("PING 0 ack");
  expect(client.receive(ping).sent()).toEqual(["PING 0 ack"]);
});

test("holds the ACK of grpc-go's bandwidth ping for the next write, another ping or a few seconds", () => {
  const client = establishedConnection().receive(completeRequest(1));
  const { connection } = client;
  const hold = (): void => {
    client.receive(frame(FRAME.ping, 0, 0, BANDWIDTH_PING_DATA));
    connection.endPingAckDelay();
    expect([connection.hasDelayedPingAck, connection.takeOutput()]).toEqual([false, []]);
  };
  hold();
  connection.streams.send(client.streams.get(1)!, text("event"));
  expect(client.sent()).toEqual(["DATA 1 5", "PING 0 ack"]);
  hold();
  client.receive(frame(FRAME.ping, 0, 0, new Uint8Array(8)));
  connection.endPingAckDelay();
  expect(client.sent()).toEqual(["PING 0 ack", "PING 0 ack"]);
  hold();
  for (let tick = 1; tick < MAX_HELD_ACK_TICKS; tick++) connection.tick();
  expect(client.sent()).toEqual([]);
  connection.tick();
  expect(client.sent()).toEqual(["PING 0 ack"]);
});

test("serves stream IDs up to the last one without a GOAWAY, as grpc-go does, and refuses one that has wrapped", () => {
  const client = establishedConnection();
  const ids = [2 ** 30 - 1, 2 ** 30 + 1, 2 ** 31 - 3, 2 ** 31 - 1];
  client.receive(...ids.map(completeRequest));
  for (const id of ids) client.connection.streams.end(client.streams.get(id)!, OK);
  expect(client.sent()).toEqual(ids.map((id) => `HEADERS ${String(id)} end`));
  expect(client.connection.streams.size).toBe(0);
  // The highest bit is reserved, so this is stream 1.
  expect(client.receive(completeRequest(2 ** 31 + 1)).sent()).toEqual([
    "GOAWAY 0 2147483647 STREAM_CLOSED HEADERS on a closed stream",
  ]);
});

test("wide windows hold for the connection and for its streams", () => {
  const client = establishedConnection();
  const { streams } = client.connection;
  const narrow = streams.fullWindowBytes;
  client.connection.widenWindows(4);
  expect(client.sent()).toEqual([`WINDOW_UPDATE 0 ${3 * 1024 * 1024}`, "SETTINGS 0"]);
  streams.announceWindow(1000);
  expect(streams.fullWindowBytes).toBe(4 * narrow);
});

test("a ping follows another only after its answer", () => {
  const client = establishedConnection();
  const answer = (byte: number): boolean =>
    client.receive(frame(FRAME.ping, ACK, 0, new Uint8Array(8).fill(byte))).connection.ping();
  expect([client.connection.ping(), answer(0), answer(1)]).toEqual([true, false, true]);
});
