import { expect, test } from "vitest";
import { Fifo } from "../../../server/base/fifo.ts";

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
