import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { growingPercent, StreamingDetector } from "#/server/lib/v8/tune-collector.ts";
import { NODE_FLAGS } from "#/tools/build/launcher.ts";

function evaluate(flags: readonly string[], program: string): string {
  return execFileSync(process.execPath, [...flags, "--eval", program], { encoding: "utf8" }).trim();
}

test("the launcher's Node flags do not invalidate Node's code cache", () => {
  const tag = 'console.log(require("node:v8").cachedDataVersionTag())';
  expect(evaluate(NODE_FLAGS, tag)).toBe(evaluate([], tag));
});

test("after tuning, the main thread and workers can request a collection of the young generation", () => {
  const program = `
    require("./server/lib/v8/tune-collector.ts").tuneCollector();
    const collect = 'gc({ type: "minor" }); console.log("collected")';
    eval(collect);
    new (require("node:worker_threads").Worker)(collect, { eval: true });`;
  expect(evaluate(NODE_FLAGS, program)).toBe("collected\ncollected");
});

test.each([
  { heap: 30, buffers: 10, between: 18 },
  { heap: 30, buffers: 64, between: 18 },
  { heap: 30, buffers: 544, between: 72 },
  { heap: 1000, buffers: 544, between: 600 },
])(
  "a heap of $heap MiB with $buffers MiB of buffers is collected after it has grown by $between MiB",
  ({ heap, buffers, between }) => {
    expect((heap * growingPercent(heap * 2 ** 20, buffers * 2 ** 20)) / 100).toBe(between);
  },
);

test("a busy member may allocate more between two collections", () => {
  expect(growingPercent(20 * 2 ** 20, 10 * 2 ** 20, 32 * 2 ** 20)).toBe(240);
});

const times = (count: number, gapMs: number) => Array.from({ length: count }, () => gapMs);

test.each([
  ["19 close collections", times(19, 1499), false],
  ["20 close collections", times(20, 1499), true],
  ["20 collections that are not close", times(20, 1501), false],
  ["a break among the close collections", [...times(19, 100), 1501, ...times(19, 100)], false],
  ["a later gap below five seconds", [...times(20, 100), 4999], true],
  ["a later gap above five seconds", [...times(20, 100), 5001], false],
])("after %s, streaming is detected or not", (_, gaps, expected) => {
  const detector = new StreamingDetector();
  let nowMs = 0;
  for (const gapMs of gaps) detector.onCollection((nowMs += gapMs), gapMs);
  expect([detector.isStreaming(nowMs + 4999), detector.isStreaming(nowMs + 5001)]).toEqual([expected, false]);
});

const trace = (isOn: boolean): string =>
  evaluate(
    [...NODE_FLAGS, "--trace-incremental-marking"],
    `const { setBufferTrigger } = require("./server/lib/v8/major-collection.ts");
      setBufferTrigger(false);
      setBufferTrigger(${String(isOn)});
      Array.from({ length: 200 }, () => Buffer.allocUnsafeSlow(2 ** 20));`,
  );

test("buffers start a major collection only while their trigger is on", () => {
  expect(trace(true)).toContain("external memory pressure");
  expect(trace(false)).not.toContain("external memory pressure");
});
