import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { LossWatch } from "#/server/process/lifecycle/loss-watch.ts";
import { ROUGHLY } from "#/server/lib/ports/clock.ts";

/** Starts a watch whose polls the test runs, and removes the data directory after the first check. */
async function loseDirectory() {
  const member = mkdtempSync(join(tmpdir(), "kvorum-loss-"));
  const [wal, snap] = ["wal", "snap"].map((name) => join(member, name));
  for (const path of [wal, snap]) mkdirSync(path);
  const node = {
    replica: { storeFolder: join(snap, "db") },
    stats: { waits: { wal: { count: 0 } } },
    isStopping: false,
    halt: () => (node.isStopping = true),
  };
  const after = vi.fn();
  void new LossWatch({ folder: { member, wal }, node, clock: { after }, logger: { error() {} }, onLoss() {} });
  onTestFinished(() => rmSync(member, { recursive: true, force: true }));
  await vi.waitUntil(() => after.mock.calls.length === 1, 10_000);
  rmSync(member, { recursive: true });
  const pollsUntilHalt = async () => {
    for (let polls = 1; polls <= 10; polls++) {
      after.mock.lastCall[1]();
      await vi.waitUntil(() => node.isStopping || after.mock.calls.length > polls, 10_000);
      if (node.isStopping) return polls;
    }
    return Infinity;
  };
  return { node, after, pollsUntilHalt };
}

test("a member that has written checks its files at the next poll", async () => {
  const { node, pollsUntilHalt } = await loseDirectory();
  node.stats.waits.wal.count++;
  expect(await pollsUntilHalt()).toBe(1);
});

test("an idle member checks its files at every fourth poll, and its polls share Raft's tick", async () => {
  const { after, pollsUntilHalt } = await loseDirectory();
  expect(await pollsUntilHalt()).toBe(4);
  expect(after.mock.calls.map(([, , options]) => options)).toEqual([ROUGHLY, ROUGHLY, ROUGHLY, ROUGHLY]);
});
