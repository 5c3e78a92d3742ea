import { setTimeout as sleep } from "node:timers/promises";
import { must } from "#/server/lib/base/assert.ts";
import type { Figures } from "../shared/driver.ts";
import { anonymousMib } from "../shared/peak-memory.ts";
import type { Row } from "./feature.ts";
import type { Testbed } from "./testbed.ts";

/** By then both servers have begun to flush a write to their store. Kvorum waits for 500 ms, and etcd for 100 ms. */
const FLUSHED_AFTER_MS = 520;
const IDLE_WINDOW_MS = 15;
/** The share of a core below which a process counts as idle. */
const IDLE_CPU_SHARE = 0.1;
const MAX_BUSY_MS = 60_000;

/**
 * Measures one row on one server, and returns the time and the CPU time of one operation. The CPU time includes the
 * background work that the operations cause. The other servers take their turn while this one waits for its flush.
 */
export async function measureRow(testbed: Testbed, row: Row, yieldTurn: () => Promise<void>): Promise<Figures> {
  const { member } = testbed;
  const indexBeforeOpen = await testbed.raftIndex();
  const load = await row.feature.open(testbed, row);
  const index = await testbed.raftIndex();
  if (index !== indexBeforeOpen) await awaitFlush(testbed);

  const readCpu = (): Promise<number> => awaitIdle(testbed, load.pid ?? member.pid);
  await load.run(Math.floor(row.operations / 2));
  const startCpu = await readCpu();
  const { seconds, cpuSeconds } = await load.run(row.operations);
  const flushedAtMs = performance.now() + FLUSHED_AFTER_MS;
  const memory = row.feature.reportsMemory === true && { anonymousMib: anonymousMib(member.pid) };
  const idleCpu = await readCpu();
  const hasWritten = (await testbed.raftIndex()) !== index;
  const [endCpu] = await Promise.all([
    hasWritten ? sleep(Math.max(0, flushedAtMs - performance.now())).then(readCpu) : idleCpu,
    yieldTurn(),
  ]);

  const perOperation = (total: number): number => (1000 * total) / row.operations;
  const times = { millis: perOperation(must(seconds)), cpuMillis: perOperation(cpuSeconds ?? endCpu - startCpu) };
  return { ...times, ...memory, ...(await load.close()) };
}

/** Waits until the member has stored what a set-up has written. */
export async function awaitFlush(testbed: Testbed): Promise<void> {
  await sleep(FLUSHED_AFTER_MS);
  await awaitIdle(testbed, testbed.member.pid);
}

/** Waits until a process is idle, and returns its CPU time. */
async function awaitIdle(testbed: Testbed, pid: number): Promise<number> {
  let before = await testbed.cpuSeconds(pid);
  for (let waitedMs = 0; waitedMs < MAX_BUSY_MS; waitedMs += IDLE_WINDOW_MS) {
    await sleep(IDLE_WINDOW_MS);
    const after = await testbed.cpuSeconds(pid);
    if (1000 * (after - before) < IDLE_CPU_SHARE * IDLE_WINDOW_MS) return after;
    before = after;
  }
  throw new Error(`process ${String(pid)} is still busy ${String(MAX_BUSY_MS / 1000)} s after its last request`);
}
