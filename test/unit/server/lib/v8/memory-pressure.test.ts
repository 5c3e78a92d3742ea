import { expect, test } from "vitest";
import { MemoryPressure } from "#/server/lib/v8/memory-pressure.ts";

const MIB = 2 ** 20;

/** Returns the memory readings, in MiB, that trigger a garbage collection in a process with the given memory limit. */
function triggeringReadings(limitMib: number, readingsMib: readonly number[], freedMib = 0): number[] {
  const pressure = new MemoryPressure(limitMib * MIB);
  return readingsMib.filter((mib) => {
    if (!pressure.isDue(mib * MIB)) return false;
    pressure.onCollected((mib - freedMib) * MIB);
    return true;
  });
}

test("garbage is collected only near the limit", () => {
  expect(triggeringReadings(256, [100, 199, 201])).toEqual([201]);
  expect(triggeringReadings(2048, [1800, 1850])).toEqual([1850]);
});

test("after a collection that frees nothing, the next one waits until a quarter of the remaining memory is used", () => {
  expect(triggeringReadings(256, [210, 210, 221, 222, 222, 231])).toEqual([210, 222, 231]);
});

test("the threshold returns to its initial value once memory has been freed", () => {
  expect(triggeringReadings(256, [240, 130, 205])).toEqual([240, 205]);
});

test("the threshold stays if the memory is refilled between a collection and the next poll", () => {
  expect(triggeringReadings(256, [206, 202, 210, 205], 30)).toEqual([206, 202, 210, 205]);
});
