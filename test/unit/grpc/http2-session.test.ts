import { PassThrough } from "node:stream";
import type { Socket } from "node:net";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Http2Session, PING_PATIENCE_MS } from "../../../server/grpc/http2-session.ts";
import type { SessionParts } from "../../../server/grpc/session.ts";
import { ConnectionWithoutSocket, GREETING, LIMITS } from "../../support/http2-connection.ts";
import { callHeaders, END_HEADERS, END_STREAM, frame, FRAME } from "../../support/http2-frames.ts";

const PING = frame(FRAME.ping, 0, 0, new Uint8Array(8));
const REQUEST = frame(FRAME.headers, END_HEADERS | END_STREAM, 1, callHeaders("/a"));
const ANSWER_BYTES = 9;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A session with one request under way; `writes` has the length of each write since then. */
function busySession() {
  const writes: number[] = [];
  const socket = Object.assign(new PassThrough(), { write: ({ length }: Uint8Array) => writes.push(length) > 0 });
  const events = new ConnectionWithoutSocket();
  const accounts = { memory: { maxCountedBytes: Infinity }, of: () => ({ unsentBytes: 0, setBuffered: () => {} }) };
  const session = new Http2Session({
    socket: socket as unknown as Socket,
    limits: LIMITS,
    events,
    guarded: (task) => task(),
    accounts: accounts as unknown as SessionParts<string>["accounts"],
  });
  const receive = (bytes: Uint8Array): void => {
    socket.emit("data", bytes);
    vi.advanceTimersByTime(1);
  };
  receive(GREETING);
  receive(REQUEST);
  writes.length = 0;
  const answer = (): void => {
    session.streams.end(events.streams.get(1)!, []);
    session.flushSoon();
    vi.advanceTimersByTime(1);
  };
  return { writes, receive, answer };
}

test("the answers to a ping and to a request leave in one write", () => {
  const { writes, receive, answer } = busySession();
  receive(PING);
  answer();
  vi.advanceTimersByTime(2 * PING_PATIENCE_MS);
  expect(writes).toEqual([PING.length + ANSWER_BYTES]);
});

test("a request that is not answered keeps no ping waiting for long", () => {
  const { writes, receive } = busySession();
  for (const count of [1, 2]) {
    receive(PING);
    vi.advanceTimersByTime(PING_PATIENCE_MS + 1);
    expect(writes).toHaveLength(count);
  }
});

test("without a request a ping is answered at once", () => {
  const { writes, receive, answer } = busySession();
  answer();
  receive(PING);
  expect(writes).toEqual([ANSWER_BYTES, PING.length]);
});
