import { EventEmitter } from "node:events";
import { expect, onTestFinished, test, vi } from "vitest";
import { guardRecords } from "#/server/security/tls/guard-records.ts";

function guardedSocket() {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const socket = Object.assign(new EventEmitter(), { destroy: vi.fn() });
  guardRecords(socket);
  return socket;
}

test.each([
  [32, 0, 0, false],
  [16, 0, 17, true],
  [32, 10_000, 1, true],
  [32, 10_001, 32, false],
  [32, 10_001, 33, true],
])("%i key updates, %i ms and %i session tickets close the connection: %s", (updates, pauseMs, tickets, isClosed) => {
  const socket = guardedSocket();
  for (let count = 0; count < updates; count++) socket.emit("keylog");
  vi.advanceTimersByTime(pauseMs);
  for (let count = 0; count < tickets; count++) socket.emit("session");
  expect(socket.destroy.mock.calls).toEqual(isClosed ? [[new Error("tls: too many non-advancing records")]] : []);
});

test("an error closes the connection", () => {
  const socket = guardedSocket();
  socket.emit("error", new Error("bad record"));
  expect(socket.destroy).toHaveBeenCalledOnce();
});
