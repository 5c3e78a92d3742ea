import { EventEmitter } from "node:events";
import { readSync } from "node:fs";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { HandshakeInterceptor } from "#/server/security/tls/handshake-interceptor.ts";

vi.mock("node:fs", () => ({ readSync: vi.fn() }));

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

const failure = (code) => Object.assign(new Error(code), { code });

function screen(input, forward) {
  if (String(input) === "bad") throw new Error("refused");
  forward(input);
}

/** Intercepts a socket whose reads return `inputs`, and then nothing. The screen refuses the input "bad". */
function intercept(inputs, options = {}, fd = 7) {
  vi.mocked(readSync)
    .mockReset()
    .mockImplementation((_fd, buffer) => {
      const input = inputs.shift() ?? failure("EAGAIN");
      if (input instanceof Error) throw input;
      return buffer.write(input);
    });
  const events = [];
  const handle = {
    fd,
    reading: false,
    onerror: ({ message }) => events.push(`error ${message}`),
    readStart: () => events.push("Node reads"),
    readStop: () => events.push("Node stops"),
    receive: (bytes) => events.push(`OpenSSL gets ${bytes}`),
  };
  const socket = Object.assign(new EventEmitter(), { _handle: handle, destroyed: false });
  socket.destroy = (error) => {
    events.push(`closed: ${error?.message}`);
    socket.destroyed = true;
    socket.emit("close");
  };
  new HandshakeInterceptor(socket, { screen, ...options }).start();
  return { socket, handle, events };
}

test("during the handshake only screened input reaches OpenSSL, and afterwards Node reads by itself", async () => {
  const inputs = ["b", failure("EAGAIN"), "c"];
  const { socket, handle, events } = intercept(inputs, { initialInput: Buffer.from("a") });
  expect([events, handle.reading]).toEqual([["Node stops"], true]);
  await vi.advanceTimersByTimeAsync(10);
  socket.emit("secure");
  inputs.push("a request");
  await vi.advanceTimersByTimeAsync(1000);
  expect(events).toEqual(["Node stops", "OpenSSL gets a", "OpenSSL gets b", "OpenSSL gets c", "Node reads"]);
  expect([inputs, vi.getTimerCount(), socket.eventNames()]).toEqual([["a request"], 0, []]);
});

test.each([
  ["refused input closes the connection", ["bad", "more"], "closed: refused"],
  ["a failed read closes the connection", [failure("ECONNRESET"), "more"], "closed: ECONNRESET"],
  ["the end of the input is left to Node", ["", "more"], "Node reads"],
])("%s, and nothing more is read", async (_, inputs, outcome) => {
  const { stackTraceLimit } = Error;
  const { events } = intercept(inputs);
  await vi.advanceTimersByTimeAsync(1000);
  expect([events, inputs, Error.stackTraceLimit]).toEqual([["Node stops", outcome], ["more"], stackTraceLimit]);
});

test("input waits for the budget of its size, and keeps its bytes while other connections read", async () => {
  const budget = Promise.withResolvers();
  const waitForBudget = vi.fn(() => budget.promise);
  const { events } = intercept(["first", "second"], { initialInput: Buffer.from("a"), waitForBudget });
  await vi.advanceTimersByTimeAsync(100);
  expect([events.slice(1), waitForBudget.mock.calls]).toEqual([["OpenSSL gets a"], [[5]]]);
  intercept(["other"]);
  await vi.advanceTimersByTimeAsync(100);
  budget.resolve();
  await vi.advanceTimersByTimeAsync(0);
  expect(events.slice(2)).toEqual(["OpenSSL gets first"]);
});

test("a silent connection is closed after two minutes, and is polled about 60 times", async () => {
  const { events } = intercept([]);
  await vi.advanceTimersByTimeAsync(119_000);
  expect(events).toEqual(["Node stops"]);
  await vi.advanceTimersByTimeAsync(26_000);
  expect(events).toEqual(["Node stops", "closed: tls: handshake timed out"]);
  expect(readSync).toHaveBeenCalledTimes(55);
});

test.each([0, 50])(
  "a connection that closes after %i ms leaves no timer, and its descriptor is not read",
  async (ms) => {
    const { socket, events } = intercept([]);
    if (ms > 0) await vi.advanceTimersByTimeAsync(ms);
    vi.mocked(readSync).mockClear();
    socket.destroy();
    socket.emit("secure");
    await vi.advanceTimersByTimeAsync(0);
    expect([events, vi.getTimerCount()]).toEqual([["Node stops", "closed: undefined"], 0]);
    expect(readSync).not.toHaveBeenCalled();
  },
);

test.each([
  [-1, []],
  [0, ["Node stops"]],
])("with the descriptor %i, the start causes %j", (fd, expected) => {
  expect(intercept([], {}, fd).events).toEqual(expected);
});

test("the errors of OpenSSL's own chain verification are dropped, but only during the handshake", () => {
  const { socket, handle, events } = intercept([]);
  const leftover = Object.assign(new Error("leftover"), { library: "x509" });
  for (const error of [leftover, new Error("reset"), Object.assign(new Error("SSL routines"), { library: "SSL" })])
    handle.onerror(error);
  socket.emit("secure");
  handle.onerror(leftover);
  expect(events.slice(1)).toEqual(["error reset", "error SSL routines", "Node reads", "error leftover"]);
});
