import { expect, test } from "vitest";
import { sharedWork } from "#/server/lib/timers/shared-work.ts";

test("callers that arrive during a run share the next run, so no result is older than its request", async () => {
  let startedRuns = 0;
  const request = sharedWork(async () => {
    const runNumber = ++startedRuns;
    await new Promise((resolve) => setTimeout(resolve, 5));
    return runNumber;
  });
  expect(await Promise.all([request(), request(), request()])).toEqual([1, 1, 1]);
  const second = request();
  await expect.poll(() => startedRuns, { interval: 1 }).toBe(2);
  expect(await Promise.all([second, request(), request()])).toEqual([2, 3, 3]);
});

test("a failure affects only the callers of that run", async () => {
  let isBroken = true;
  const request = sharedWork(() => (isBroken ? Promise.reject(new Error("broken")) : Promise.resolve("made")));
  await expect(request()).rejects.toThrow("broken");
  isBroken = false;
  expect(await request()).toBe("made");
});
