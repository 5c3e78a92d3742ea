import { expect, test } from "vitest";
import { MAX_FILL_MS, RenewalQueue } from "#/server/member/tasks/renewal-queue.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const settle = () => new Promise((resolve) => setImmediate(resolve));

function setUp({ maxLeasesPerCall = 4, maxCalls = 2 } = {}) {
  const clock = new ManualClock();
  const calls: { ids: number[]; respond: () => Promise<unknown>; fail: (error: Error) => void }[] = [];
  const send = (ids: readonly bigint[]) =>
    new Promise<string[]>((resolve, fail) => {
      const results = ids.map((id) => `${id} in call ${calls.length}`);
      const respond = () => {
        resolve(results);
        return settle();
      };
      calls.push({ ids: ids.map(Number), respond, fail });
    });
  const queue = new RenewalQueue({ clock, maxLeasesPerCall, maxCalls, send });
  const add = async (...ids: number[]) => {
    const results = Promise.allSettled(ids.map((id) => queue.add(BigInt(id))));
    await settle();
    return { results };
  };
  return { clock, calls, queue, add, sent: () => calls.map(({ ids }) => ids) };
}

test("renewals share a call, and those of one lease share a place in it", async () => {
  const { add, calls, clock, sent } = setUp();
  const { results } = await add(1, 2, 1);
  clock.advance(MAX_FILL_MS);
  expect(sent()).toEqual([[1, 2]]);
  await calls[0].respond();
  expect((await results).map(({ value }) => value)).toEqual(["1 in call 0", "2 in call 0", "1 in call 0"]);
});

test("a renewal never gets the result of a call that left before it arrived", async () => {
  const { add, calls, sent } = setUp();
  await add(1);
  const { results } = await add(1);
  expect(sent()).toEqual([[1], [1]]);
  for (const { respond } of calls) await respond();
  expect(await results).toMatchObject([{ value: "1 in call 1" }]);
});

test("a client that renews after each response never waits", async () => {
  const { add, calls, sent } = setUp();
  for (const id of [0, 1, 2]) {
    await add(id);
    await calls[id].respond();
  }
  expect(sent()).toEqual([[0], [1], [2]]);
});

test.each([
  { more: [], waitMs: MAX_FILL_MS - 1, next: [] },
  { more: [], waitMs: MAX_FILL_MS, next: [[3]] },
  { more: [4], waitMs: 0, next: [[3, 4]] },
  { more: [4, 5], waitMs: MAX_FILL_MS - 1, next: [] },
  { more: [4, 5], waitMs: MAX_FILL_MS, next: [[3, 4, 5]] },
  { more: [4, 5, 6], waitMs: 0, next: [[3, 4, 5, 6]] },
])("after a call of two, lease 3 and then $more have sent $next within $waitMs ms", async ({ more, waitMs, next }) => {
  const { add, calls, clock, sent } = setUp();
  await add(1, 2);
  clock.advance(MAX_FILL_MS);
  await calls[0].respond();
  await add(3);
  await add(...more);
  clock.advance(waitMs);
  expect(sent().slice(1)).toEqual(next);
});

test("the calls and their size are limited, and the rest leaves in order as calls end", async () => {
  const { add, calls, sent } = setUp({ maxLeasesPerCall: 2 });
  await add(1, 2, 3, 4, 5, 6, 7);
  expect(sent().flat()).toEqual([1, 2, 3, 4]);
  await calls[1].respond();
  await settle();
  expect(sent().slice(2)).toEqual([[5, 6]]);
});

test("a failed call also fails the waiting renewals, but not the other calls", async () => {
  const { add, calls } = setUp({ maxLeasesPerCall: 1 });
  const { results } = await add(1, 2, 3);
  calls[0].fail(new Error("no response"));
  await calls[1].respond();
  expect((await results).map(({ status }) => status)).toEqual(["rejected", "fulfilled", "rejected"]);
});

test("`fail` rejects the renewals in flight and the waiting ones", async () => {
  const { add, queue } = setUp({ maxLeasesPerCall: 1 });
  const { results } = await add(1, 2, 3);
  queue.fail(new Error("a new leader"));
  expect((await results).map(({ status }) => status)).toEqual(["rejected", "rejected", "rejected"]);
});
