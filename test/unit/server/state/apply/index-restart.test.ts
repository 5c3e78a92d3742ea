import { expect, test } from "vitest";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { IndexSaver } from "#/server/member/tasks/store/index-saver.ts";
import { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import { StateMachine } from "#/server/state/apply/state-machine.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { loadStore } from "#/server/member/data-dir/store/load-store.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { bytes, MACHINE_OPTIONS, TestMachine } from "#/test/support/storage/test-machine.ts";
import { NO_KNOWN_DAMAGE } from "#/server/lib/ports/known-damage.ts";

type KeyPattern = (random: Random, n: number) => string;

function hex(random: Random, length: number): string {
  return Array.from({ length }, () => random.below(16).toString(16)).join("");
}

const KEY_PATTERNS = {
  "long random": (random) => `/jobs/${hex(random, 64)}`,
  "short random": (random) => hex(random, 8),
  ascending: (random, n) => `/log/${String(n).padStart(7, "0")}${hex(random, 20)}`,
  descending: (_, n) => `/stack/${String(1e7 - n)}`,
  "few and overwritten": (random) => `/nodes/${String(random.below(200))}`,
  "grouped under long prefixes": (random) => `/${String(random.below(40)).repeat(150)}/${hex(random, 4)}`,
  "prefixes of each other": (random) => "x".repeat(1 + random.below(400)),
} satisfies Record<string, KeyPattern>;

function put({ machine }: TestMachine, keys: readonly string[], lease = 0n): void {
  const txn = machine.mvcc.beginWrite();
  for (const key of new Set(keys)) txn.put(bytes(key), new Uint8Array(), lease);
  const slices = machine.mvcc.commit(txn);
  if (slices) runToCompletion(slices);
}

function onFailure(error: unknown): never {
  throw error;
}

function histories({ mvcc }: StateMachine): string {
  const keys: unknown[] = [];
  mvcc.index.scan({ from: "", to: undefined, isSingle: false }, Infinity, (history) => {
    keys.push([history.key, mvcc.index.get(history.key)?.versionsBetween(0, Infinity)]);
  });
  return JSON.stringify(keys);
}

/** Runs a member that writes, deletes and compacts at random, and periodically saves its index. */
async function randomMember(random: Random): Promise<{ member: TestMachine; store: MemoryStore }> {
  const member = new TestMachine();
  const [store, clock] = [new MemoryStore(), new ManualClock()];
  const replica = { machine: member.machine, store, storeFolder: "", confState: undefined as never };
  const flusher = new StoreFlusher(replica, clock, onFailure);
  const workQueue = new WorkQueue(clock, SLICED_WORK);
  const saver = new IndexSaver({
    knownDamage: NO_KNOWN_DAMAGE,
    replica,
    flusher,
    workQueue,
    clock,
    onFailure,
    logger: silentLogger,
    minRecords: 200,
  });
  const allPatterns: readonly KeyPattern[] = Object.values(KEY_PATTERNS);
  const patterns = Array.from({ length: 1 + random.below(3) }, () => allPatterns[random.below(allPatterns.length)]!);
  const keys: string[] = [];
  const anyKey = (): string => keys[random.below(keys.length)]!;
  member.apply({ leaseGrant: { ID: 1n, TTL: 60n } });
  for (let step = 0, steps = 3 + random.below(25); step < steps; step++) {
    const kind = step === 0 ? 0 : random.below(10);
    if (kind < 6) {
      const pattern = patterns[random.below(patterns.length)]!;
      const newKeys = Array.from({ length: 1 + random.below(200) }, (_, n) => pattern(random, keys.length + n));
      keys.push(...newKeys);
      put(member, newKeys, kind === 1 ? 1n : 0n);
    } else if (kind === 6) for (let left = random.below(100); left > 0; left--) member.delete(anyKey());
    else if (kind === 7) member.delete(anyKey(), anyKey());
    else if (kind === 8) put(member, Array.from({ length: random.below(200) }, anyKey));
    else {
      const { mvcc } = member.machine;
      member.apply({ compaction: { revision: BigInt(1 + random.below(mvcc.currentRevision)) } });
      for (const job of mvcc.compactionJobs) {
        for (const rows of mvcc.compactionSlices(job)) mvcc.deleteRows(rows);
        mvcc.finishCompaction(job);
      }
    }
    clock.advance(10_000);
    saver.saveIfDue();
    for (let iteration = 0; iteration < 10; iteration++) await new Promise(setImmediate);
  }
  await saver.stop();
  await flusher.stop();
  return { member, store };
}

test.each(Array.from({ length: 25 }, (_, seed) => seed))(
  "neither a restart nor a snapshot increases the index's estimated memory use (seed %i)",
  async (seed) => {
    const { member, store } = await randomMember(seededRandom(seed));
    const restarted = new StateMachine(MACHINE_OPTIONS);
    await loadStore(store, restarted);
    // A snapshot contains only the rows of etcd's buckets, so it has no saved index.
    const rows = await store.scan({ from: Uint8Array.of(0x10), to: undefined }).next(Infinity);
    const installed = new TestMachine({}, rows).machine;
    for (const loaded of [restarted, installed]) {
      expect(loaded.mvcc.index.bytes).toBeLessThanOrEqual(member.machine.mvcc.index.bytes);
      expect(loaded.indexMemory.usedBytes).toBeLessThanOrEqual(member.machine.indexMemory.usedBytes);
      expect(histories(loaded)).toBe(histories(member.machine));
    }
  },
);

test.each(["long random", "short random", "ascending"] as const)(
  "%s keys added after a restart use at most 2 percent more memory than without the restart",
  (name) => {
    const random = seededRandom(1);
    const keys = Array.from({ length: 12_000 }, (_, n) => KEY_PATTERNS[name](random, n));
    const running = new TestMachine();
    put(running, keys.slice(0, 10_000));
    const restarted = running.restarted();
    for (let n = 10_000; n < keys.length; n += 100) {
      for (const member of [running, restarted]) put(member, keys.slice(n, n + 100));
      expect(restarted.machine.indexMemory.usedBytes).toBeLessThan(running.machine.indexMemory.usedBytes * 1.02);
    }
  },
);

test("800,000 short random keys fit in an estimated 64 MiB of memory", () => {
  const random = seededRandom(1);
  const keys = Array.from({ length: 5000 }, () => `/j/${hex(random, 16)}`);
  const member = new TestMachine();
  put(member, keys);
  expect(member.machine.indexMemory.usedBytes / keys.length).toBeLessThanOrEqual(2 ** 26 / 800_000);
});
