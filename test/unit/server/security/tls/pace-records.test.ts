import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { paceRecords } from "#/server/security/tls/pace-records.ts";

/** Creates a socket whose buffer is full at the record "full". `askForMore` is what its stream calls to read on. */
function pacedSocket() {
  const read = vi.fn();
  const socket = { destroyed: false, push: (record) => record !== "full", _read: read };
  paceRecords(socket);
  const { _read: askForMore } = socket;
  return { socket, read, askForMore, push: (count) => Array.from({ length: count }, () => socket.push("record")) };
}

test("a socket reads on at once until its buffer is full", () => {
  const { socket, read, askForMore, push } = pacedSocket();
  expect([push(254).includes(false), socket.push("full")]).toEqual([false, false]);
  askForMore(7);
  expect(read.mock.calls).toEqual([[7]]);
});

test("after every 256 records, a socket reads on only in the next iteration", async () => {
  const { read, askForMore, push } = pacedSocket();
  for (const round of [0, 1]) {
    expect(push(256).indexOf(false)).toBe(255);
    askForMore(7);
    expect(read).toHaveBeenCalledTimes(round);
    await nextIteration();
  }
  expect(read.mock.calls).toEqual([[7], [7]]);
});

test("a socket that is closed during the pause is not read again", async () => {
  const { socket, read, askForMore, push } = pacedSocket();
  push(256);
  askForMore(7);
  socket.destroyed = true;
  await nextIteration();
  expect(read).not.toHaveBeenCalled();
});
