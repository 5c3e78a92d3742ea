import type { IncomingMessage } from "node:http";
import { Duplex } from "node:stream";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { FrameReader, encodeFrame, Opcode, type WebSocketMessage } from "#/server/api/gateway/websocket-frame.ts";
import { acceptWebSocket } from "#/server/api/gateway/websocket.ts";

const MASK = Buffer.from([1, 2, 3, 4]);

/** Builds a masked frame, as a client would send it. */
function maskedFrame(opcode: Opcode, payload: Buffer, isFinal = true): Buffer {
  const frame = encodeFrame(opcode, payload);
  const header = frame.subarray(0, frame.length - payload.length);
  header[1] = (header[1] ?? 0) | 0x80;
  if (!isFinal) header[0] = opcode;
  return Buffer.concat([header, MASK, payload.map((byte, index) => byte ^ (MASK[index % 4] ?? 0))]);
}

function read(bytes: Buffer, splitOffsets: readonly number[] = [], maxBytes = 100_000): WebSocketMessage[] {
  const reader = new FrameReader(maxBytes);
  const offsets = [0, ...splitOffsets.filter((cut) => cut < bytes.length).toSorted((a, b) => a - b), bytes.length];
  return offsets.slice(1).flatMap((offset, index) => [...reader.push(bytes.subarray(offsets[index], offset))]);
}

const text = (value: string): WebSocketMessage => ({ kind: "text", text: value });

describe("WebSocket frame reader", () => {
  test.each([0, 1, 125, 126, 65_535, 65_536])("decodes a payload of %d bytes unchanged", (length) => {
    const value = "x".repeat(length);
    expect(read(maskedFrame(Opcode.Text, Buffer.from(value)))).toEqual([text(value)]);
  });

  test("returns the same messages wherever the chunk boundaries are", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.string(), { maxLength: 4 }),
        fc.array(fc.nat(200), { maxLength: 6 }),
        (values, splitOffsets) => {
          const bytes = Buffer.concat(values.map((value) => maskedFrame(Opcode.Text, Buffer.from(value))));
          expect(read(bytes, splitOffsets)).toEqual(values.map(text));
        },
      ),
    );
  });

  test("reassembles a fragmented message with a ping between its fragments", () => {
    const frames = [
      maskedFrame(Opcode.Text, Buffer.from("a"), false),
      maskedFrame(Opcode.Ping, Buffer.from("p")),
      maskedFrame(Opcode.Continuation, Buffer.from("b"), false),
      maskedFrame(Opcode.Continuation, Buffer.from("c")),
    ];
    expect(read(Buffer.concat(frames))).toEqual([{ kind: "ping", payload: Buffer.from("p") }, text("abc")]);
  });

  test.each<[string, Buffer]>([
    ["an unmasked frame", encodeFrame(Opcode.Text, Buffer.from("a"))],
    ["a continuation frame without an initial frame", maskedFrame(Opcode.Continuation, Buffer.from("a"))],
    [
      "a new message inside a fragmented message",
      Buffer.concat([maskedFrame(Opcode.Text, Buffer.from("a"), false), maskedFrame(Opcode.Text, Buffer.from("b"))]),
    ],
    ["a fragmented control frame", maskedFrame(Opcode.Ping, Buffer.from("a"), false)],
    ["an oversized control frame", maskedFrame(Opcode.Ping, Buffer.alloc(126))],
    ["an unknown opcode", maskedFrame(5 as Opcode, Buffer.from("a"))],
    [
      "a frame with a reserved bit set",
      Buffer.concat([Buffer.from([0xc1]), maskedFrame(Opcode.Text, Buffer.from("a")).subarray(1)]),
    ],
    ["a frame over the size limit", maskedFrame(Opcode.Text, Buffer.alloc(100_001))],
  ])("rejects %s", (_, bytes) => {
    expect(read(bytes)).toEqual([{ kind: "broken" }]);
  });

  test("rejects fragments that together exceed the size limit", () => {
    const half = Buffer.alloc(60_000);
    const frames = [maskedFrame(Opcode.Text, half, false), maskedFrame(Opcode.Continuation, half)];
    expect(read(Buffer.concat(frames))).toEqual([{ kind: "broken" }]);
  });

  test("reports a close frame", () => {
    expect(read(maskedFrame(Opcode.Close, Buffer.alloc(0)))).toEqual([{ kind: "close" }]);
  });
});

test("a WebSocket reports all bytes other than text payloads as overhead", () => {
  const headers = { upgrade: "websocket", "sec-websocket-key": "key", "sec-websocket-version": "13" };
  const socket = new Duplex({ read: () => undefined, write: (_bytes, _encoding, done) => done() });
  const bytes = Buffer.concat([
    maskedFrame(Opcode.Ping, Buffer.alloc(100)),
    maskedFrame(Opcode.Text, Buffer.from("whole")),
    maskedFrame(Opcode.Pong, Buffer.alloc(100)),
    maskedFrame(Opcode.Text, Buffer.from("part"), false),
  ]);
  let heldBytes = bytes.length;
  const options = { maxMessageBytes: 1000, onOverhead: (count: number) => void (heldBytes -= count) };
  acceptWebSocket({ headers } as IncomingMessage, socket, bytes.subarray(0, 50), options);
  socket.emit("data", bytes.subarray(50));
  expect(heldBytes).toBe("whole".length + "part".length);
});
