import { expect, test } from "vitest";
import { DiskStallDetector } from "#/server/consensus/driver/disk-stall-detector.ts";

test("counts the ticks in which I/O is pending and none completes", async () => {
  const disk = new DiskStallDetector();
  const stalledAfter = (ticks: number): number => {
    for (let i = 0; i < ticks; i++) disk.tick();
    return disk.stalledTicks;
  };
  expect(stalledAfter(30)).toBe(0);
  const writes = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const watched = writes.map(({ promise }) => disk.watch(promise));
  expect(stalledAfter(9)).toBe(9);
  writes[0]!.resolve();
  await watched[0];
  expect(stalledAfter(4)).toBe(4);
  writes[1]!.resolve();
  await watched[1];
  expect(stalledAfter(30)).toBe(0);
});
