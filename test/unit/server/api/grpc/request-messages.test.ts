import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test } from "vitest";
import { LARGE_MESSAGE_BYTES, RequestMessages } from "#/server/api/grpc/request-messages.ts";
import { framed } from "./framed.ts";

test("counts the overhead of one-byte frames toward the call's memory while they are queued behind a large message", () => {
  let chargedBytes = 0;
  const memory = { charge: (bytes: number) => (chargedBytes += bytes) };
  const messages = new RequestMessages(undefined, LARGE_MESSAGE_BYTES, {
    memory,
    onMessage: () => {},
    onEnd: () => {},
  });
  const message = framed(new Uint8Array(LARGE_MESSAGE_BYTES));
  messages.push(message, false, () => undefined);
  for (let index = 0; index < 1000; index++) messages.push(message.subarray(index, index + 1), false, () => undefined);
  messages.close();
  expect(chargedBytes).toBeGreaterThan(LARGE_MESSAGE_BYTES + 1000 * 300);
});

test("delivers messages queued behind a large one in order, one per event-loop iteration, and later messages immediately", async () => {
  const lengths: number[] = [];
  const messages = new RequestMessages(undefined, LARGE_MESSAGE_BYTES, {
    memory: { charge: () => undefined },
    onMessage: ({ length }) => lengths.push(length),
    onEnd: () => undefined,
  });
  const sent = [LARGE_MESSAGE_BYTES, ...Array.from({ length: 10 }, (_, index) => 30_000 + index)];
  for (const length of sent) messages.push(framed(new Uint8Array(length)), false, () => undefined);
  let iterations = 0;
  for (; lengths.length < sent.length; iterations++) await nextIteration();
  expect(iterations).toBeGreaterThanOrEqual(sent.length);
  messages.push(framed(new Uint8Array(5)), false, () => undefined);
  expect(lengths).toEqual([...sent, 5]);
});
