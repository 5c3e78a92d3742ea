import { expect, test } from "vitest";
import { RequestQueue } from "#/server/api/grpc/request-queue.ts";

test("delivers a burst of 1,000 requests in order and yields to the event loop in between", async () => {
  const queue = new RequestQueue<{ readonly at: number }>({ pause: () => undefined, resume: () => undefined });
  for (let at = 0; at < 1000; at++) queue.push({ at });
  queue.end();
  const read: number[] = [];
  let readBeforeYield = 0;
  setImmediate(() => (readBeforeYield = read.length));
  for await (const { at } of queue) read.push(at);
  expect(read).toEqual(Array.from({ length: 1000 }, (_, at) => at));
  expect(readBeforeYield).toBeGreaterThan(0);
  expect(readBeforeYield).toBeLessThan(100);
});

test("drops queued requests when the client disconnects", async () => {
  const queue = new RequestQueue<object>({ pause: () => undefined, resume: () => undefined });
  queue.push({});
  queue.abandon();
  expect(await queue[Symbol.asyncIterator]().next()).toMatchObject({ done: true });
});
