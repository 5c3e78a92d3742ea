import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { LARGE_BYTES, RequestMessages } from "../../../server/grpc/request-messages.ts";
import { framed } from "./framed.ts";

test("messages behind a large one keep their order and take turns; later ones are handed over at once again", async () => {
  const lengths: number[] = [];
  const messages = new RequestMessages(undefined, LARGE_BYTES, {
    memory: { keep: () => undefined },
    onMessage: ({ length }) => lengths.push(length),
    onEnd: () => undefined,
  });
  const sent = [LARGE_BYTES, ...Array.from({ length: 10 }, (_, at) => 30_000 + at)];
  for (const length of sent) messages.push(framed(new Uint8Array(length)), false, () => undefined);
  let turns = 0;
  for (; lengths.length < sent.length; turns++) await nextTurn();
  expect(turns).toBeGreaterThanOrEqual(sent.length);
  messages.push(framed(new Uint8Array(5)), false, () => undefined);
  expect(lengths).toEqual([...sent, 5]);
});
