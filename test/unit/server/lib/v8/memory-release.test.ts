import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { MemoryRelease } from "#/server/lib/v8/memory-release.ts";
import { NODE_FLAGS } from "#/tools/build/launcher.ts";

const MIB = 1024 * 1024;

/** A process that was busy, and used `mib`, at its first poll. A trim brings it to `trimmedMib`. */
function setUp(mib, trimmedMib = mib, canCollect = true) {
  const state = { mib, calls: [] };
  const release = new MemoryRelease({
    usedBytes: () => state.mib * MIB,
    v8Bytes: () => 50 * MIB,
    startCollection: () => canCollect && state.calls.push("collect") > 0,
    trim: () => {
      state.calls.push("trim");
      state.mib = trimmedMib;
    },
  });
  release.poll(0, 1);
  const poll = (nowMs, nowMib = state.mib, utilization = 0) => {
    state.mib = nowMib;
    release.poll(nowMs, utilization);
    return state.calls.splice(0);
  };
  return { release, poll };
}

test.each([
  { from: 60, to: 83, atMs: 15_000, utilization: 0, calls: [] },
  { from: 60, to: 84, atMs: 15_000, utilization: 0, calls: ["collect"] },
  { from: 400, to: 499, atMs: 15_000, utilization: 0, calls: [] },
  { from: 400, to: 500, atMs: 15_000, utilization: 0, calls: ["collect"] },
  { from: 60, to: 200, atMs: 14_999, utilization: 0, calls: [] },
  { from: 60, to: 200, atMs: 15_000, utilization: 0.49, calls: ["collect"] },
  { from: 60, to: 200, atMs: 500_000, utilization: 0.5, calls: [] },
  { from: 60, to: 60, atMs: 239_999, utilization: 0, calls: [] },
  { from: 60, to: 60, atMs: 240_000, utilization: 0, calls: ["collect"] },
])("from $from to $to MiB in $atMs ms at a utilization of $utilization: $calls", (row) => {
  expect(setUp(row.from).poll(row.atMs, row.to, row.utilization)).toEqual(row.calls);
});

test("a trim follows the release's own collection, once the process is quiet", () => {
  const { release, poll } = setUp(60);
  release.onCollected();
  expect([poll(2000), poll(15_000, 100), poll(17_000)]).toEqual([[], ["collect"], []]);
  release.onCollected();
  expect([poll(19_000, 100, 0.9), poll(21_000), poll(23_000)]).toEqual([[], ["trim"], []]);
});

test("a process that cannot collect beside its requests only trims", () => {
  const { poll } = setUp(60, 60, false);
  expect([poll(15_000, 100), poll(17_000)]).toEqual([[], ["trim"]]);
});

test.each([
  { mib: 434, calls: ["trim"] },
  { mib: 435, calls: [] },
])("no trim is so large that it would delay heartbeats: $mib MiB", ({ mib, calls }) => {
  const { poll } = setUp(60, 60, false);
  expect([poll(15_000, mib), poll(17_000), poll(19_000)]).toEqual([[], calls, []]);
});

test("memory that a release could not free causes no further one", () => {
  const { release, poll } = setUp(60, 200);
  poll(15_000, 200);
  release.onCollected();
  expect([poll(17_000), poll(100_000, 249), poll(102_000, 250)]).toEqual([["trim"], [], ["collect"]]);
});

test("a process on Linux returns dead buffers that lie between live ones", () => {
  const program = `
    const { anonymousBytes } = require("./server/lib/v8/anonymous-memory.ts");
    const release = require("./server/lib/v8/memory-release.ts").processMemoryRelease();
    const buffers = Array.from({ length: 800 }, () => Buffer.alloc(64 * 1024, 1));
    gc();
    gc();
    const before = anonymousBytes();
    buffers.fill(undefined, 0, -1);
    new PerformanceObserver(() => release.onCollected()).observe({ entryTypes: ["gc"] });
    let nowMs = 0;
    setInterval(() => {
      release.poll((nowMs += 240_000), 0);
      if (before - anonymousBytes() > 40 * 2 ** 20) process.exit(console.log("returned", buffers.length));
    }, 100);
    setTimeout(() => process.exit(console.log("kept")), 10_000);`;
  const flags = [...NODE_FLAGS, "--expose-gc", "--no-memory-reducer", "--eval", program];
  // With this threshold, glibc never shortens its heap by itself.
  const env = { ...process.env, MALLOC_TRIM_THRESHOLD_: String(2 ** 30), MALLOC_MMAP_THRESHOLD_: String(2 ** 20) };
  const expected = process.platform === "linux" ? "returned 800\n" : "kept\n";
  expect(execFileSync(process.execPath, flags, { encoding: "utf8", env })).toBe(expected);
});
