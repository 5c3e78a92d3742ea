import { expect, test, vi } from "vitest";
import { DiskStallDetector } from "../../../server/consensus/disk-stall-detector.ts";

test("reports a pending write after each election timeout, but does not report many short writes", async () => {
  const onStall = vi.fn();
  const disk = new DiskStallDetector({ electionTicks: 10, onStall });
  const tick = (times: number): void => {
    for (let i = 0; i < times; i++) disk.tick();
  };
  tick(30);
  for (let i = 0; i < 10; i++) {
    const { promise, resolve } = Promise.withResolvers<void>();
    const watched = disk.watch(promise);
    tick(9);
    resolve();
    await watched;
  }
  expect(onStall).not.toHaveBeenCalled();
  const { promise, resolve } = Promise.withResolvers<void>();
  const watched = disk.watch(promise);
  tick(10);
  expect(onStall).toHaveBeenCalledTimes(1);
  tick(10);
  expect(onStall).toHaveBeenCalledTimes(2);
  resolve();
  await watched;
  tick(30);
  expect(onStall).toHaveBeenCalledTimes(2);
});
