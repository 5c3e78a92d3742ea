import { execFile } from "node:child_process";
import { join } from "node:path";
import { setImmediate as nextIteration } from "node:timers/promises";
import { promisify } from "node:util";
import { afterEach, expect, test, vi } from "vitest";
import { collectYoungAfter } from "#/server/lib/v8/young-collection.ts";

const v8 = vi.hoisted(() => ({ onCollected: () => undefined }));

// This module is mocked because V8 may start the marking phase of a full collection in this process at any time. The
// last test runs the real module in a separate process.
vi.mock("#/server/lib/v8/major-marking.ts", () => ({
  MajorMarking: class {
    constructor(onCollected) {
      v8.onCollected = onCollected;
    }

    check(callback: (isUnderWay: boolean) => void): void {
      setImmediate(callback, false);
    }
  },
}));

const MEBIBYTE = 1024 * 1024;

afterEach(() => {
  vi.unstubAllGlobals();
});

test("collects the young generation once for every 2 MiB that callers report", async () => {
  const collect = vi.fn();
  vi.stubGlobal("gc", collect);
  for (let step = 0; step < 16; step++) {
    collectYoungAfter(MEBIBYTE / 2);
    await nextIteration();
  }
  expect(collect.mock.calls).toEqual(Array.from({ length: 4 }, () => [{ type: "minor" }]));
});

test("requests no collection while V8 collects often enough by itself", async () => {
  const collect = vi.fn();
  vi.stubGlobal("gc", collect);
  for (let step = 0; step < 4; step++) {
    collectYoungAfter(MEBIBYTE);
    await nextIteration();
    v8.onCollected();
  }
  expect(collect).not.toHaveBeenCalled();
});

test("does nothing without --expose-gc", () => {
  vi.stubGlobal("gc", undefined);
  expect(() => {
    collectYoungAfter(10 * MEBIBYTE);
  }).not.toThrow();
});

test("a requested collection never becomes a full one, even while V8 runs its own full collections", async () => {
  const program = join(import.meta.dirname, "growing-heap.ts");
  const { stdout } = await promisify(execFile)(process.execPath, ["--expose-gc", "--heap-growing-percent=30", program]);
  const collectionTypes = JSON.parse(stdout) as readonly string[];
  expect(collectionTypes.length).toBeGreaterThan(20);
  expect(new Set(collectionTypes)).toEqual(new Set(["Scavenge"]));
});
