import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { LARGE_MESSAGE_BYTES, RequestMessages } from "../../../server/grpc/request-messages.ts";
import { framed } from "./framed.ts";

test("frames of one byte behind a message that waits count for what they take", () => {
  let keptBytes = 0;
  const memory = { keep: (bytes: number) => (keptBytes += bytes) };
  const messages = new RequestMessages(undefined, LARGE_MESSAGE_BYTES, {
    memory,
    onMessage: () => {},
    onEnd: () => {},
  });
  const message = framed(new Uint8Array(LARGE_MESSAGE_BYTES));
  messages.push(message, false, () => undefined);
  for (let at = 0; at < 1000; at++) messages.push(message.subarray(at, at + 1), false, () => undefined);
  messages.close();
  expect(keptBytes).toBeGreaterThan(LARGE_MESSAGE_BYTES + 1000 * 300);
});

test("messages behind a large one keep their order and take turns; later ones are handed over at once again", async () => {
  const lengths: number[] = [];
  const messages = new RequestMessages(undefined, LARGE_MESSAGE_BYTES, {
    memory: { keep: () => undefined },
    onMessage: ({ length }) => lengths.push(length),
    onEnd: () => undefined,
  });
  const sent = [LARGE_MESSAGE_BYTES, ...Array.from({ length: 10 }, (_, at) => 30_000 + at)];
  for (const length of sent) messages.push(framed(new Uint8Array(length)), false, () => undefined);
  let turns = 0;
  for (; lengths.length < sent.length; turns++) await nextTurn();
  expect(turns).toBeGreaterThanOrEqual(sent.length);
  messages.push(framed(new Uint8Array(5)), false, () => undefined);
  expect(lengths).toEqual([...sent, 5]);
});
