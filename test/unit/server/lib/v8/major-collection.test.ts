import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { NODE_FLAGS } from "#/tools/build/launcher.ts";

test.each([
  ["", ""],
  [
    ", even if a collection has marked them",
    "Buffer.allocUnsafeSlow(2 ** 26 + 2 ** 20); globalThis.held = buffer; held = 0;",
  ],
])("an idle process frees old buffers once it reports that it has dropped them%s", (_, beforeDrop) => {
  // Without the memory reducer, nothing else starts a collection.
  const program = `
    require("./server/lib/v8/tune-collector.ts").tuneCollector();
    const { collectDropped } = require("./server/lib/v8/major-collection.ts");
    let buffer = new ArrayBuffer(2 ** 27);
    globalThis.registry = new FinalizationRegistry(() => (console.log("freed"), process.exit()));
    registry.register(buffer, 0);
    gc();
    gc();
    setImmediate(() => {
      ${beforeDrop}
      buffer = undefined;
      collectDropped(2 ** 27);
    });
    setTimeout(() => console.log("kept"), 10_000);`;
  const flags = [...NODE_FLAGS, "--no-memory-reducer", "--eval", program];
  expect(execFileSync(process.execPath, flags, { encoding: "utf8" })).toBe("freed\n");
});

test.each([
  [128, false],
  [256, true],
])("with an old generation of %i MiB, a collection starts only if it does not block: %s", (oldMib, starts) => {
  const program = `
    const { tryStartCollection } = require("./server/lib/v8/major-collection.ts");
    globalThis.garbage = Buffer.allocUnsafeSlow(40 * 2 ** 20);
    const profiler = new (require("node:v8").GCProfiler)();
    profiler.start();
    const hasStarted = tryStartCollection();
    console.log(hasStarted, profiler.stop().statistics.some(({ gcType }) => gcType === "MarkSweepCompact"));`;
  const flags = ["--no-warnings", "--max-semi-space-size=8", `--max-old-space-size=${oldMib}`, "--eval", program];
  expect(execFileSync(process.execPath, flags, { encoding: "utf8" })).toBe(`${starts} false\n`);
});
