import * as fc from "fast-check";
import { expect, test } from "vitest";
import { MAX_RATE_WAIT_MS, MAX_RATE_WAITERS, MAX_RESUMED_RATE_WAITERS } from "#/server/lib/scheduling/limits.ts";
import { RateLimit } from "#/server/lib/scheduling/rate-limit.ts";
import { RateWait, takeAvailable, type RateCharge } from "#/server/lib/scheduling/rate-wait.ts";
import { WaitingMemory } from "#/server/lib/scheduling/waiting-memory.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

interface Request {
  readonly charges: readonly RateCharge[];
  readonly startMs: number;
  wait?: RateWait<RateCharge>;
  result: string;
  endMs?: number;
}

function setUp(maxBytes = 1e9) {
  const clock = new ManualClock();
  const memory = new WaitingMemory(maxBytes);
  const startMs = clock.nowMs;
  const send = (charges: readonly RateCharge[], bytes = 1): Request => {
    const request: Request = { charges, startMs: clock.nowMs - startMs, result: "waiting" };
    const end = (result: string): void => void Object.assign(request, { result, endMs: clock.nowMs - startMs });
    const index = takeAvailable(charges);
    if (index === charges.length) end("admitted");
    else request.wait = new RateWait({ clock, memory }, charges, index, bytes);
    void request.wait?.outcome.then(({ failure }) => end(failure ?? "admitted"));
    return request;
  };
  /** Advances the clock in steps, so that each outcome is seen within one step. */
  const advance = async (ms: number, stepMs = 10): Promise<void> => {
    await Promise.resolve();
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
      clock.advance(stepMs);
      await Promise.resolve();
    }
  };
  return { clock, memory, send, advance, limit: (perSecond: number) => new RateLimit(clock, perSecond) };
}

const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);

test("admits one second's amount at once, and the rest in order at the rate", async () => {
  const { send, advance, limit } = setUp();
  const charges = [{ limit: limit(2), amount: 1 }];
  const requests = times(5, () => send(charges));
  await advance(2000);
  expect(requests.map(({ endMs }) => endMs)).toEqual([0, 0, 500, 1000, 1500]);
});

test("an amount above the burst needs a full bucket, and later requests wait for its debt", async () => {
  const { send, advance, limit } = setUp();
  const bytes = limit(100);
  const requests = [50, 300, 10].map((amount) => send([{ limit: bytes, amount }]));
  await advance(3000);
  expect(requests.map(({ endMs }) => endMs)).toEqual([0, 500, 2600]);
});

test("a request does not overtake a larger one of its queue, but moves up as soon as that one is canceled", async () => {
  const { send, advance, limit } = setUp();
  const bytes = limit(100);
  const [, large, small] = [50, 100, 10].map((amount) => send([{ limit: bytes, amount }]));
  await advance(100);
  expect(small!.result).toBe("waiting");
  large!.wait!.abort("canceled");
  expect(bytes.waiting).toBe(1);
  await advance(10);
  expect([large!.result, small!.result]).toEqual(["canceled", "admitted"]);
});

test("a request that times out returns what it has taken from other limits", async () => {
  const { send, advance, limit } = setUp();
  const [first, second] = [limit(1), limit(1)];
  second.take(100);
  const request = send([
    { limit: first, amount: 100 },
    { limit: second, amount: 1 },
  ]);
  await advance(MAX_RATE_WAIT_MS);
  expect(request).toMatchObject({ result: "timeout", endMs: MAX_RATE_WAIT_MS });
  expect([first.isIdle, second.waiting]).toEqual([true, 0]);
});

test("requests that wait for their own limit leave a shared limit to the others", () => {
  const { send, limit } = setUp();
  const own = { limit: limit(1), amount: 1 };
  const shared = { limit: limit(10), amount: 1 };
  times(100, () => send([own, shared]));
  expect(times(10, () => send([shared]).result)).toEqual([...times(9, () => "admitted"), "waiting"]);
});

test("a full queue refuses at once, and a lifted limit resumes its waiters in batches", async () => {
  const { clock, send, advance } = setUp();
  const timers: (() => void)[] = [];
  const after = (_delayMs: number, run: () => void) => (timers.push(run), { cancel: () => undefined });
  const limit = new RateLimit({ monotonicMs: () => clock.nowMs, after }, 1);
  const requests = times(MAX_RATE_WAITERS + 2, () => send([{ limit, amount: 1 }]));
  await advance(0);
  expect(requests.slice(-2).map(({ result }) => result)).toEqual(["waiting", "queue-full"]);
  limit.setRate(undefined);
  timers.at(-1)!();
  expect(limit.waiting).toBe(MAX_RATE_WAITERS - MAX_RESUMED_RATE_WAITERS);
});

test("one queue cannot take the memory that another needs", async () => {
  const { send, advance, limit } = setUp(1000);
  const [greedy, other] = [limit(1), limit(1)];
  const fill = (queue: RateLimit) => times(20, () => send([{ limit: queue, amount: 1 }], 100));
  const requests = [...fill(greedy), ...fill(other)];
  await advance(0);
  expect([greedy.waiting, other.waiting]).toEqual([5, 3]);
  expect(requests.filter(({ result }) => result === "queue-full")).toHaveLength(30);
});

test("the admitted amounts never exceed rate × time + burst, and every waiter ends in time", async () => {
  const STEP_MS = 50;
  const arrival = fc.record({
    steps: fc.oneof(fc.constant(0), fc.nat(20)),
    amounts: fc.array(fc.option(fc.integer({ min: 1, max: 30 }), { freq: 2, nil: undefined }), {
      minLength: 3,
      maxLength: 3,
    }),
    cancels: fc.option(fc.nat(), { freq: 2, nil: undefined }),
  });
  const rates = fc.array(fc.integer({ min: 1, max: 120 }), { minLength: 3, maxLength: 3 });
  const arrivals = fc.array(arrival, { maxLength: 60, size: "max" });
  await fc.assert(
    fc.property(rates, arrivals, async (perSecond, plan) => {
      const { memory, send, advance, limit } = setUp(40);
      const limits = perSecond.map(limit);
      const requests: Request[] = [];
      for (const { steps, amounts, cancels } of plan) {
        await advance(steps * STEP_MS, STEP_MS);
        requests.push(send(amounts.flatMap((amount, i) => (amount ? [{ limit: limits[i]!, amount }] : []))));
        if (cancels !== undefined) requests[cancels % requests.length]!.wait?.abort("canceled");
      }
      await advance(MAX_RATE_WAIT_MS, STEP_MS);
      expect(requests.filter(({ startMs, endMs = Infinity }) => endMs - startMs > MAX_RATE_WAIT_MS)).toEqual([]);
      expect(limits.map(({ waiting }) => waiting)).toEqual([0, 0, 0]);
      expect(memory.tryAdd(limits[0]!, 40)).toBe(true);
      for (const each of limits) {
        const charged = requests.flatMap(({ charges, result, startMs, endMs = 0 }) =>
          charges.filter((charge) => charge.limit === each).map(({ amount }) => ({ amount, result, startMs, endMs })),
        );
        const admitted = charged.filter(({ result }) => result === "admitted");
        const total = (some: typeof charged): number => some.reduce((sum, { amount }) => sum + amount, 0);
        // A single amount above the burst is admitted too, and small amounts can then still use their reserve.
        const burst = Math.max(each.burst, ...admitted.map(({ amount }) => amount)) + each.burst / 4;
        // A period pays for the requests that arrive and are admitted in it. An earlier request that fails adds its refund.
        const excesses = [0, ...admitted.map(({ startMs }) => startMs)].flatMap((fromMs) =>
          admitted
            .filter(({ endMs }) => endMs >= fromMs)
            .map(({ endMs: toMs }) => {
              const inside = admitted.filter(({ startMs, endMs }) => startMs >= fromMs && endMs <= toMs);
              const refunded = charged.filter(
                ({ result, startMs, endMs }) => result !== "admitted" && startMs < fromMs && endMs >= fromMs,
              );
              return total(inside) - total(refunded) - (each.perSecond * (toMs - fromMs)) / 1000 - burst;
            }),
        );
        expect(Math.max(0, ...excesses)).toBeLessThan(1e-6);
      }
    }),
    { numRuns: 50 },
  );
});

const KIB = 1024;

test("small amounts pass the debt and the queue of large ones", async () => {
  const { send, advance, limit } = setUp();
  const bytes = limit(256 * KIB);
  const large = times(4, () => send([{ limit: bytes, amount: 900_000 }]));
  for (let second = 0; second < 4; second++) {
    expect(send([{ limit: bytes, amount: 600 }]).result).toBe("admitted");
    await advance(1000);
  }
  expect(large.map(({ result }) => result)).toEqual(["admitted", "admitted", "timeout", "timeout"]);
});

test("a large amount passes a flood of small ones that has filled its queue", async () => {
  const { send, advance, limit } = setUp();
  const bytes = limit(256 * KIB);
  times(2 * MAX_RATE_WAITERS, () => send([{ limit: bytes, amount: 4 * KIB }]));
  const large = send([{ limit: bytes, amount: 900_000 }]);
  await advance(2100);
  expect(large.result).toBe("admitted");
});

test("floods of small and of large amounts each get half of the rate", async () => {
  const { send, advance, limit } = setUp();
  const bytes = limit(1000);
  const requests: Request[] = [];
  for (let step = 0; step < 600; step++) {
    requests.push(...[500, 30, 30, 30, 30].map((amount) => send([{ limit: bytes, amount }])));
    await advance(100);
  }
  const admitted = requests.filter(({ result }) => result === "admitted").map(({ charges }) => charges[0]!.amount);
  const total = (size: number): number => size * admitted.filter((amount) => amount === size).length;
  expect(Math.min(total(30), total(500))).toBeGreaterThan(29_000);
  expect(total(30) + total(500)).toBeLessThanOrEqual(61_250);
});
