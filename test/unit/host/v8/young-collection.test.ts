import { execFile } from "node:child_process";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import { afterEach, expect, test, vi } from "vitest";
import { collectYoungAfter } from "../../../../server/host/v8/young-collection.ts";

// This process's own V8 may begin to mark at any time. The last test has the real thing, in a process of its own.
vi.mock("../../../../server/host/v8/major-marking.ts", () => ({
  MajorMarking: class {
    check(answer: (isUnderWay: boolean) => void): void {
      setImmediate(answer, false);
    }
  },
}));

const MEBIBYTE = 1024 * 1024;

afterEach(() => {
  vi.unstubAllGlobals();
});

test("the young generation is collected once for every two mebibytes that have passed", async () => {
  const collect = vi.fn();
  vi.stubGlobal("gc", collect);
  for (let passed = 0; passed < 16; passed++) {
    collectYoungAfter(MEBIBYTE / 2);
    await nextTurn();
  }
  expect(collect.mock.calls).toEqual(Array.from({ length: 4 }, () => [{ type: "minor" }]));
});

test("without the switch that gives us the collector nothing is done", () => {
  vi.stubGlobal("gc", undefined);
  expect(() => {
    collectYoungAfter(10 * MEBIBYTE);
  }).not.toThrow();
});

test("no collection that is asked for becomes a full one, while V8 does several of its own", async () => {
  const program = join(import.meta.dirname, "growing-heap.ts");
  const { stdout } = await promisify(execFile)(process.execPath, ["--expose-gc", "--heap-growing-percent=30", program]);
  const asked = JSON.parse(stdout) as readonly string[];
  expect(asked.length).toBeGreaterThan(20);
  expect(new Set(asked)).toEqual(new Set(["Scavenge"]));
});
