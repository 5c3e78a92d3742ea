import { once } from "node:events";
import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { InputThrottle, MAX_WAITING_INPUT_BYTES } from "#/server/process/io-threads/input-throttle.ts";

/** Creates a throttle. `take` returns what it has done to the sockets' handles since the last call. */
function createThrottle() {
  const [throttle, calls] = [new InputThrottle(), []];
  const add = (name, reading = true) => {
    const handle = {
      reading,
      readStop: () => calls.push(`stop ${name}`),
      readStart: () => calls.push(`start ${name}`),
    };
    const socket = Object.assign(new PassThrough(), { _handle: handle });
    throttle.add(socket);
    return socket;
  };
  return { throttle, add, take: () => calls.splice(0) };
}

test("below the limit, the sockets are left alone, however much input has waited before", () => {
  const { throttle, add, take } = createThrottle();
  const socket = add("a");
  for (let round = 0; round < 2; round++) {
    throttle.onWaiting(socket, MAX_WAITING_INPUT_BYTES - 1);
    throttle.onCopied(MAX_WAITING_INPUT_BYTES - 1);
  }
  expect(take()).toEqual([]);
});

test("at the limit all sockets stop until nothing waits, and those that have waited start last", () => {
  const { throttle, add, take } = createThrottle();
  const [a] = [add("a"), add("b")];
  throttle.onWaiting(a, MAX_WAITING_INPUT_BYTES - 1);
  throttle.onWaiting(a, 1);
  expect(take()).toEqual(["stop b", "stop a"]);
  throttle.onCopied(MAX_WAITING_INPUT_BYTES - 1);
  expect(take()).toEqual([]);
  throttle.onCopied(1);
  add("c");
  expect(take()).toEqual(["start b", "start a"]);
});

test("during a stop, a new socket is stopped too, and so is one that Node has started again", () => {
  const { throttle, add, take } = createThrottle();
  const [a] = [add("a"), add("b")];
  throttle.onWaiting(a, MAX_WAITING_INPUT_BYTES);
  take();
  add("c");
  throttle.onWaiting(a, 1);
  expect(take()).toEqual(["stop c", "stop a"]);
});

test("a socket is not started again if Node has paused it, its input has ended or it is closed", async () => {
  const { throttle, add, take } = createThrottle();
  const [open, ended, closed, closing] = [add("open"), add("ended"), add("closed"), add("closing")];
  add("paused", false);
  throttle.onWaiting(open, MAX_WAITING_INPUT_BYTES);
  take();
  ended.push(null);
  await once(closed.destroy(), "close");
  closing.destroy();
  throttle.onCopied(MAX_WAITING_INPUT_BYTES);
  expect(take()).toEqual(["start open"]);
});
