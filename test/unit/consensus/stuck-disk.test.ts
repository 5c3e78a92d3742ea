import { expect, test, vi } from "vitest";
import { StuckDisk } from "../../../server/consensus/stuck-disk.ts";

test("reports a pending write after each election timeout, but does not report many short writes", async () => {
  const onStuck = vi.fn();
  const disk = new StuckDisk({ electionTicks: 10, onStuck });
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
  expect(onStuck).not.toHaveBeenCalled();
  const { promise, resolve } = Promise.withResolvers<void>();
  const watched = disk.watch(promise);
  tick(10);
  expect(onStuck).toHaveBeenCalledTimes(1);
  tick(10);
  expect(onStuck).toHaveBeenCalledTimes(2);
  resolve();
  await watched;
  tick(30);
  expect(onStuck).toHaveBeenCalledTimes(2);
});
