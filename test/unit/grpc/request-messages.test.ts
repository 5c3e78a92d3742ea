import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { RequestMessages } from "../../../server/grpc/request-messages.ts";
import { framed } from "./framed.ts";

const A_FRAME = 2000;

function call() {
  const seen = { numbers: [] as number[], keptBytes: 0, hasEnded: false };
  const messages = new RequestMessages(undefined, 1024, {
    memory: { keep: (bytes) => (seen.keptBytes += bytes) },
    onMessage: (message) => seen.numbers.push(Buffer.from(message).readUInt16BE()),
    onEnd: () => (seen.hasEnded = true),
  });
  const send = (from: number, count: number, isEnd = false): void => {
    const numbers = Array.from({ length: count }, (_, at) => framed(Uint8Array.of((from + at) >> 8, from + at)));
    messages.push(Buffer.concat(numbers), isEnd, () => undefined);
  };
  return { seen, messages, send };
}

test("frames of thousands of messages wait for later turns, of whichever call, and keep their order", async () => {
  const calls = [call(), call(), call()];
  for (const { send } of calls) {
    for (let frame = 0; frame < 3; frame++) send(frame * A_FRAME, A_FRAME);
    send(3 * A_FRAME, 1, true);
  }
  const count = (): number => calls.reduce((sum, { seen }) => sum + seen.numbers.length, 0);
  expect(count()).toBe(A_FRAME);
  while (!calls.every(({ seen }) => seen.hasEnded)) await nextTurn();
  const numbers = Array.from({ length: 3 * A_FRAME + 1 }, (_, at) => at);
  for (const { seen } of calls) expect(seen).toEqual({ numbers, keptBytes: 0, hasEnded: true });
});

test("a small message of another call does not wait for them, and a call that is over hears no more", async () => {
  await nextTurn();
  const [crowd, other] = [call(), call()];
  crowd.send(0, A_FRAME);
  crowd.send(A_FRAME, A_FRAME);
  other.send(0, 1);
  expect(other.seen.numbers).toEqual([0]);
  crowd.messages.close();
  for (let turn = 0; turn < 3; turn++) await nextTurn();
  expect(crowd.seen.numbers).toHaveLength(A_FRAME);
});
