import { expect, test } from "vitest";
import { Fifo } from "../../../server/base/fifo.ts";
import { cpuMsOf } from "../../support/cpu-time.ts";

test("what came first leaves first, also after others have left or were taken out", () => {
  const queue = new Fifo<{ readonly at: number }>();
  expect(queue.take()).toBeUndefined();
  for (let at = 0; at < 5000; at++) queue.push({ at });
  for (let at = 0; at < 3000; at++) expect(queue.take()?.at).toBe(at);
  queue.push({ at: 5000 });
  queue.retain(({ at }) => at % 1000 === 0);
  expect(queue.length).toBe(3);
  expect(queue.peek()?.at).toBe(3000);
  expect([queue.take(), queue.take(), queue.take(), queue.take()].map((item) => item?.at)).toEqual([
    3000,
    4000,
    5000,
    undefined,
  ]);
});

test("a long one is emptied in no time", () => {
  const queue = new Fifo<object>();
  for (let at = 0; at < 200_000; at++) queue.push({});
  const tookMs = cpuMsOf(() => {
    while (queue.length > 0) queue.take();
  });
  // An array's `shift` needs a minute.
  expect(tookMs).toBeLessThan(500);
});
