import { expect, test } from "vitest";
import * as fc from "fast-check";
import type { AnswerTaker } from "../../../server/base/answer-taker.ts";
import { AnswerRoom } from "../../../server/replica/answer-room.ts";
import { ManualClock } from "../../support/manual-clock.ts";

/** A client that takes its answer when it is told to. */
class Client implements AnswerTaker {
  readonly connection = {};
  readonly isBehind = false;
  readonly forms: number;
  readonly host: string;
  readonly #onOver: (() => void)[] = [];
  isOver = false;

  constructor(host: string, forms = 1) {
    this.host = host;
    this.forms = forms;
  }

  onOver(run: () => void): void {
    if (this.isOver) run();
    else this.#onOver.push(run);
  }

  giveUp(): void {
    this.take();
  }

  take(): void {
    this.isOver = true;
    for (const run of this.#onOver.splice(0)) run();
  }
}

/** More than a small answer takes. */
const UNIT = 100_000;

const clock = new ManualClock();

function roomOf(units: number): AnswerRoom {
  return new AnswerRoom({ answerRoomBytes: units * UNIT, maxAnswerBytes: 1000 * UNIT }, clock);
}

/** Whether a claim has been granted by now. */
async function isGranted(claim: Promise<void> | undefined): Promise<boolean> {
  if (!claim) return true;
  let granted = false;
  claim.then(
    () => (granted = true),
    () => undefined,
  );
  await new Promise(setImmediate);
  return granted;
}

test("answers of one host wait until others of it have been taken, but for one of all, and other hosts do not", async () => {
  const room = roomOf(100);
  const [first, large, small, other] = [new Client("a"), new Client("a"), new Client("a"), new Client("b")];
  expect(room.claim(first, 80 * UNIT)).toBeUndefined();
  expect(room.claim(large, 80 * UNIT)).toBeUndefined();
  const waiting = room.claim(small, 30 * UNIT);
  expect(await isGranted(waiting)).toBe(false);
  expect(room.claim(other, 40 * UNIT)).toBeUndefined();
  first.take();
  expect(await isGranted(waiting)).toBe(false);
  large.take();
  expect(await isGranted(waiting)).toBe(true);
});

test("what nobody takes is given up once others wait for it, and not before", async () => {
  const room = roomOf(100);
  const [stale, fresh, waiting] = [new Client("a"), new Client("a"), new Client("a")];
  expect(room.claim(stale, 150 * UNIT)).toBeUndefined();
  clock.advance(60_000);
  expect(stale.isOver).toBe(false);
  const claims = [room.claim(fresh, 60 * UNIT), room.claim(waiting, 60 * UNIT)];
  clock.advance(8000);
  expect([stale.isOver, await isGranted(claims[0]), await isGranted(claims[1])]).toEqual([true, true, true]);
});

test("the one answer that is larger than its share is given up for other hosts, too", async () => {
  const room = roomOf(100);
  const [stale, other] = [new Client("a"), new Client("b")];
  expect(room.claim(stale, 150 * UNIT)).toBeUndefined();
  const claim = room.claim(other, 150 * UNIT);
  clock.advance(8000);
  expect([stale.isOver, await isGranted(claim)]).toEqual([true, true]);
});

test("an answer that is owed is counted, and does not wait", () => {
  const room = roomOf(100);
  const [busy, owed] = [new Client("a"), new Client("a")];
  expect(room.claim(busy, 150 * UNIT)).toBeUndefined();
  room.count(owed, 500 * UNIT);
  owed.take();
  busy.take();
  expect(room.claim(new Client("a"), 100 * UNIT)).toBeUndefined();
});

test("nobody waits for longer than twenty seconds", async () => {
  const room = roomOf(100);
  const busy = new Client("a");
  expect(room.claim(busy, 150 * UNIT)).toBeUndefined();
  const claim = room.claim(new Client("a"), 50 * UNIT);
  for (let second = 0; second < 21; second++) {
    clock.advance(1000);
    expect(room.claim(busy, 0)).toBeUndefined();
  }
  await expect(claim).rejects.toMatchObject({ fault: "too-many-requests" });
  await expect(room.claim(busy, 900 * UNIT)).rejects.toMatchObject({ fault: "response-too-large" });
});

test("whoever goes while it waits is told, and lets the next one on", async () => {
  const room = roomOf(100);
  const [holder, large, small] = [new Client("a"), new Client("a"), new Client("a")];
  expect(room.claim(holder, 200 * UNIT)).toBeUndefined();
  const claims = [room.claim(large, 100 * UNIT), room.claim(small, UNIT)];
  large.take();
  await expect(claims[0]).rejects.toMatchObject({ fault: "canceled" });
  expect(await isGranted(claims[1])).toBe(false);
  holder.take();
  expect(await isGranted(claims[1])).toBe(true);
  await expect(room.claim(large, UNIT)).rejects.toMatchObject({ fault: "canceled" });
});

test("an answer that is held in several forms takes so much more", async () => {
  const room = roomOf(100);
  expect(room.claim(new Client("a", 4), 20 * UNIT)).toBeUndefined();
  expect(room.claim(new Client("a"), 30 * UNIT)).toBeUndefined();
  expect(await isGranted(room.claim(new Client("a"), UNIT))).toBe(false);
});

test("answers that claim bit by bit all get made, and no host holds more than its share and one answer", async () => {
  const answer = fc.record({ host: fc.constantFrom("a", "b", "c"), parts: fc.array(fc.nat(60), { maxLength: 5 }) });
  await fc.assert(
    fc.asyncProperty(fc.array(answer, { maxLength: 12 }), fc.integer({ min: 1, max: 100 }), async (answers, bytes) => {
      const room = roomOf(bytes);
      const held = new Map<Client, number>();
      const check = (host: string): void => {
        const ofHost = [...held].filter(([client]) => client.host === host).map(([, amount]) => amount);
        const all = ofHost.reduce((sum, amount) => sum + amount, 0);
        expect(all - Math.max(0, ...ofHost)).toBeLessThanOrEqual(bytes);
      };
      await Promise.all(
        answers.map(async ({ host, parts }) => {
          const client = new Client(host);
          for (const part of parts) {
            await room.claim(client, part * UNIT);
            held.set(client, (held.get(client) ?? 0) + part);
            check(host);
          }
          await new Promise(setImmediate);
          held.delete(client);
          client.take();
        }),
      );
      expect(held.size).toBe(0);
    }),
  );
});
