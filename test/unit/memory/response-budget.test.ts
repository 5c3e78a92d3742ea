import { expect, test } from "vitest";
import * as fc from "fast-check";
import type { ResponseConsumer } from "../../../server/memory/response-consumer.ts";
import { ResponseBudget } from "../../../server/memory/response-budget.ts";
import { ManualClock } from "../../support/time/manual-clock.ts";

/** A client that reads its response when the test calls `finish`. */
class Client implements ResponseConsumer {
  readonly connection = {};
  readonly hasSendBacklog = false;
  readonly copies: number;
  readonly host: string;
  readonly #onFinished: (() => void)[] = [];
  isFinished = false;

  constructor(host: string, copies = 1) {
    this.host = host;
    this.copies = copies;
  }

  onFinished(run: () => void): void {
    if (this.isFinished) run();
    else this.#onFinished.push(run);
  }

  abort(): void {
    this.finish();
  }

  finish(): void {
    this.isFinished = true;
    for (const run of this.#onFinished.splice(0)) run();
  }
}

/** The size in bytes in which the tests measure budgets and responses. It is too large to count as a small response. */
const UNIT_BYTES = 100_000;

const clock = new ManualClock();

/**
 * Creates a budget that limits the memory of responses that clients have not read yet. Each client host gets a share of
 * it. The overdraft allows one response at a time to exceed its host's share.
 */
function createBudget(units: number): ResponseBudget {
  return new ResponseBudget({ responseBudgetBytes: units * UNIT_BYTES, maxResponseBytes: 1000 * UNIT_BYTES }, clock);
}

/** Checks whether a reservation has been granted. */
async function isGranted(reservation: Promise<void> | undefined): Promise<boolean> {
  if (!reservation) return true;
  let granted = false;
  reservation.then(
    () => (granted = true),
    () => undefined,
  );
  await new Promise(setImmediate);
  return granted;
}

test("a response that exceeds its host's share waits unless it gets the overdraft, and other hosts do not wait", async () => {
  const budget = createBudget(100);
  const [first, large, small, other] = [new Client("a"), new Client("a"), new Client("a"), new Client("b")];
  expect(budget.reserve(first, 80 * UNIT_BYTES)).toBeUndefined();
  expect(budget.reserve(large, 80 * UNIT_BYTES)).toBeUndefined();
  const waiting = budget.reserve(small, 30 * UNIT_BYTES);
  expect(await isGranted(waiting)).toBe(false);
  expect(budget.reserve(other, 40 * UNIT_BYTES)).toBeUndefined();
  first.finish();
  expect(await isGranted(waiting)).toBe(false);
  large.finish();
  expect(await isGranted(waiting)).toBe(true);
});

test("an unread response is canceled only when other responses are waiting for its memory", async () => {
  const budget = createBudget(100);
  const [stale, fresh, waiting] = [new Client("a"), new Client("a"), new Client("a")];
  expect(budget.reserve(stale, 150 * UNIT_BYTES)).toBeUndefined();
  clock.advance(60_000);
  expect(stale.isFinished).toBe(false);
  const reservations = [budget.reserve(fresh, 60 * UNIT_BYTES), budget.reserve(waiting, 60 * UNIT_BYTES)];
  clock.advance(8000);
  expect([stale.isFinished, await isGranted(reservations[0]), await isGranted(reservations[1])]).toEqual([
    true,
    true,
    true,
  ]);
});

test("an unread response that holds the overdraft is also canceled when another host is waiting", async () => {
  const budget = createBudget(100);
  const [stale, other] = [new Client("a"), new Client("b")];
  expect(budget.reserve(stale, 150 * UNIT_BYTES)).toBeUndefined();
  const reservation = budget.reserve(other, 150 * UNIT_BYTES);
  clock.advance(8000);
  expect([stale.isFinished, await isGranted(reservation)]).toEqual([true, true]);
});

test("the response to an applied write counts against the budget but never waits", () => {
  const budget = createBudget(100);
  const [busy, writer] = [new Client("a"), new Client("a")];
  expect(budget.reserve(busy, 150 * UNIT_BYTES)).toBeUndefined();
  budget.reserveUnconditionally(writer, 500 * UNIT_BYTES);
  writer.finish();
  busy.finish();
  expect(budget.reserve(new Client("a"), 100 * UNIT_BYTES)).toBeUndefined();
});

test("a response waits for at most twenty seconds", async () => {
  const budget = createBudget(100);
  const busy = new Client("a");
  expect(budget.reserve(busy, 150 * UNIT_BYTES)).toBeUndefined();
  const reservation = budget.reserve(new Client("a"), 50 * UNIT_BYTES);
  for (let second = 0; second < 21; second++) {
    clock.advance(1000);
    expect(budget.reserve(busy, 0)).toBeUndefined();
  }
  await expect(reservation).rejects.toMatchObject({ fault: "too-many-requests" });
  await expect(budget.reserve(busy, 900 * UNIT_BYTES)).rejects.toMatchObject({ fault: "response-too-large" });
});

test("a call that finishes while it waits is rejected and leaves the queue", async () => {
  const budget = createBudget(100);
  const [holder, large, small] = [new Client("a"), new Client("a"), new Client("a")];
  expect(budget.reserve(holder, 200 * UNIT_BYTES)).toBeUndefined();
  const reservations = [budget.reserve(large, 100 * UNIT_BYTES), budget.reserve(small, UNIT_BYTES)];
  large.finish();
  await expect(reservations[0]).rejects.toMatchObject({ fault: "canceled" });
  expect(await isGranted(reservations[1])).toBe(false);
  holder.finish();
  expect(await isGranted(reservations[1])).toBe(true);
  await expect(budget.reserve(large, UNIT_BYTES)).rejects.toMatchObject({ fault: "canceled" });
});

test("every copy of a response counts against the budget", async () => {
  const budget = createBudget(100);
  expect(budget.reserve(new Client("a", 4), 20 * UNIT_BYTES)).toBeUndefined();
  expect(budget.reserve(new Client("a"), 30 * UNIT_BYTES)).toBeUndefined();
  expect(await isGranted(budget.reserve(new Client("a"), UNIT_BYTES))).toBe(false);
});

test("responses that reserve memory in steps all finish, and no host holds more than the budget plus one response", async () => {
  const response = fc.record({ host: fc.constantFrom("a", "b", "c"), parts: fc.array(fc.nat(60), { maxLength: 5 }) });
  await fc.assert(
    fc.asyncProperty(
      fc.array(response, { maxLength: 12 }),
      fc.integer({ min: 1, max: 100 }),
      async (responses, budgetUnits) => {
        const budget = createBudget(budgetUnits);
        const reservedUnits = new Map<Client, number>();
        const check = (host: string): void => {
          const hostAmounts = [...reservedUnits].filter(([client]) => client.host === host).map(([, amount]) => amount);
          const total = hostAmounts.reduce((sum, amount) => sum + amount, 0);
          expect(total - Math.max(0, ...hostAmounts)).toBeLessThanOrEqual(budgetUnits);
        };
        await Promise.all(
          responses.map(async ({ host, parts }) => {
            const client = new Client(host);
            for (const part of parts) {
              await budget.reserve(client, part * UNIT_BYTES);
              reservedUnits.set(client, (reservedUnits.get(client) ?? 0) + part);
              check(host);
            }
            await new Promise(setImmediate);
            reservedUnits.delete(client);
            client.finish();
          }),
        );
        expect(reservedUnits.size).toBe(0);
      },
    ),
  );
});
