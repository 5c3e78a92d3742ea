import { expect, test } from "vitest";
import { Fifo } from "#/server/lib/base/fifo.ts";

test("returns items in insertion order, including after others were taken or filtered out", () => {
  const queue = new Fifo<{ readonly index: number }>();
  expect(queue.take()).toBeUndefined();
  for (let index = 0; index < 5000; index++) queue.push({ index });
  for (let index = 0; index < 3000; index++) expect(queue.take()?.index).toBe(index);
  queue.push({ index: 5000 });
  queue.retain(({ index }) => index % 1000 === 0);
  expect(queue.length).toBe(3);
  expect(queue.peek()?.index).toBe(3000);
  expect([queue.take(), queue.take(), queue.take(), queue.take()].map((item) => item?.index)).toEqual([
    3000,
    4000,
    5000,
    undefined,
  ]);
});
