import { expect, test } from "vitest";
import { MAX_FILL_MS, RenewalQueue } from "../../../server/replica/renewal-queue.ts";
import { ManualClock } from "../../support/time/manual-clock.ts";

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

test("the renewals of one iteration share a call, and those of one lease share a place in it", async () => {
  const { add, calls, sent } = setUp();
  const { results } = await add(1, 2, 1);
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

test.each([[[1]], [[1, 2, 3]]])("clients that renew %j after each response never wait", async (ids) => {
  const { add, calls, sent } = setUp();
  for (let round = 0; round < 3; round++) {
    await add(...ids);
    await calls[round].respond();
  }
  expect(sent()).toEqual([ids, ids, ids]);
});

test.each([
  [MAX_FILL_MS - 1, []],
  [MAX_FILL_MS, [[4, 5]]],
])("after a larger call, the next one has filled for %i ms and sent %j", async (waitMs, expected) => {
  const { add, calls, clock, sent } = setUp();
  await add(1, 2, 3);
  await calls[0].respond();
  await add(4);
  clock.advance(1);
  await add(5);
  clock.advance(waitMs - 1);
  expect(sent().slice(1)).toEqual(expected);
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
