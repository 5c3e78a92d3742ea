import { join } from "node:path";
import { expect, test } from "vitest";
import { StallWatchdog } from "#/operator/backup/job/stall-watchdog.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { volumeBackup } from "#/test/support/backup/volume-backup.ts";
import { firstChunkTimeoutMs } from "#/operator/etcd/snapshot-source.ts";

test("reports a stall only after more than 15 minutes without disk or store activity", async () => {
  const clock = new ManualClock();
  const stalls: string[] = [];
  const baseDependencies = testJobDependencies({ openMemberStore: () => Promise.resolve(new MemoryStore()) });
  const { dependencies } = new StallWatchdog(baseDependencies, clock, ({ code }) => void stalls.push(code));
  const file = await dependencies.disk.open(join(tempFolder(), "snapshot.db"), "create");
  const store = await dependencies.openMemberStore("");
  const byte = Uint8Array.of(1);
  for (const operation of [
    () => file.write([byte], 0),
    () => file.read(0, 1),
    () => store.write([{ key: byte, value: byte }], { sync: false }),
    () => store.scan({ from: byte, to: undefined }).next(1),
  ]) {
    await operation();
    clock.advance(15 * 60_000);
  }
  await file.close();
  expect(stalls).toEqual([]);
  clock.advance(60_000);
  expect(stalls).toEqual(["Stalled"]);
});

test("leaves the wait for a member to a timeout that grows with the database, and watches the transfer", () => {
  const clock = new ManualClock();
  const stalls: string[] = [];
  const { dependencies } = new StallWatchdog(testJobDependencies(), clock, ({ code }) => void stalls.push(code));
  expect([0, 5, 6, 100].map((gibibytes) => firstChunkTimeoutMs(gibibytes * 2 ** 30) / 60_000)).toEqual([
    10, 10, 12, 200,
  ]);
  dependencies.beginStep?.("Preparing");
  clock.advance(200 * 60_000);
  dependencies.beginStep?.("Receiving");
  clock.advance(15 * 60_000 - 1);
  expect(stalls).toEqual([]);
  clock.advance(1);
  expect(stalls).toEqual(["Stalled"]);
});

test("each step of a backup that has a total reaches it", async () => {
  const watchdog = new StallWatchdog(testJobDependencies(), new ManualClock(), () => undefined);
  const completed: string[] = [];
  const { take } = volumeBackup({
    ...watchdog.dependencies,
    beginStep: (step, totalBytes) => {
      const { progress } = watchdog;
      if (progress && progress.doneBytes === progress.totalBytes) completed.push(progress.step);
      watchdog.dependencies.beginStep?.(step, totalBytes);
    },
  });
  await take(undefined, "zstd");
  expect(completed).toEqual(["Receiving", "Compressing", "Uploading", "Downloading", "Checking", "Decompressing"]);
});
