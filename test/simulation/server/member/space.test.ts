import { expect, test } from "vitest";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import type { NodeConfig } from "#/server/member/assembly/node-options.ts";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Command } from "#/server/member/tasks/command.ts";
import { flushLimits } from "#/server/member/tasks/store/flush-limits.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { SmallCluster } from "./small-cluster.ts";

const LIMITS = {
  quota: { quotaBytes: 200_000 },
  memory: { dataMemoryBytes: 64 * 1024 },
} satisfies Record<string, Partial<NodeConfig>>;

/** A cluster whose members flush rarely, so that a crash makes them replay much of their log. */
class FillingCluster extends SmallCluster {
  constructor(size: number, random: Random, config: Partial<NodeConfig>) {
    super(size, random, { flushLimits: flushLimits(10_000, 100_000), ...config });
  }

  async compact(): Promise<void> {
    const revision = this.node().machine.mvcc.currentRevision;
    await this.write({ compaction: { revision: BigInt(revision) } });
    await this.runToCompletion(this.node().state.compactor.waitUntilFlushed(revision));
  }

  async disarmAlarms(): Promise<void> {
    await this.advance(100);
    for (const { memberID, alarm } of this.alarms())
      await this.write({ alarm: { action: AlarmAction.DEACTIVATE, memberID, alarm } });
  }

  /** Writes until the cluster rejects a write for lack of space. */
  async fill(random: Random): Promise<void> {
    let fault: string | undefined;
    while (fault === undefined) fault = await this.write(randomPut(random));
    expect(fault).toBe("no-space");
  }

  async deleteAll(): Promise<void> {
    await this.write({ deleteRange: { key: bytes("/"), rangeEnd: bytes("0") } });
    // A compaction keeps the tombstones of its own revision, so add one more revision after the large deletion.
    await this.write({ deleteRange: { key: bytes("last") } });
  }

  alarms() {
    return this.node().machine.alarms.list(AlarmType.NONE);
  }
}

const PUT_LAST_KEY: Command = { put: { key: bytes("last") } };

function randomPut(random: Random, keys = 1e9): Command {
  return { put: { key: bytes(`/${random.below(keys)}`.padEnd(500, "k")), value: new Uint8Array(3000) } };
}

const CASES = (["quota", "memory"] as const).flatMap((limit) => [1, 2, 3].map((seed) => ({ limit, seed })));

test.each(CASES)(
  "a crash does not undo any acknowledged call near the $limit limit (seed $seed)",
  async ({ limit, seed }) => {
    const random = seededRandom(seed);
    const cluster = new FillingCluster(1, random, LIMITS[limit]);
    await cluster.start();
    const observe = () => {
      const { sizes, mvcc, indexMemory } = cluster.node().machine;
      const { currentRevision, compactRevision, keyCount } = mvcc;
      const [alarms, isMemoryAlarm] = [cluster.alarms(), indexMemory.hasCausedNoSpaceAlarm];
      return { currentRevision, compactRevision, keyCount, alarms, isMemory: isMemoryAlarm, dbSize: sizes.dbSize };
    };
    const recoverySteps = [
      () => cluster.write(PUT_LAST_KEY).then(() => cluster.fill(random)),
      () => cluster.deleteAll(),
      () => cluster.compact(),
      () => cluster.runToCompletion(cluster.node().state.defragmenter.run()),
      () => cluster.disarmAlarms(),
    ];
    for (const [index, step] of [...recoverySteps, ...recoverySteps].entries()) {
      await step();
      if (step !== recoverySteps.at(-1) && (index < recoverySteps.length || random.below(2) === 0)) continue;
      // This is long enough for an immediate flush to the tiny value files, and far shorter than the flush interval.
      await cluster.advance(1000);
      const before = observe();
      if (random.below(2) === 0) cluster.members[0]!.kill();
      else cluster.members[0]!.cutPower();
      await cluster.start();
      await cluster.advance(1000);
      expect(observe()).toEqual(before);
    }
    expect(await cluster.write(PUT_LAST_KEY)).toBeUndefined();
  },
);

test.each(CASES)(
  "a member that is catching up does not block writes at the $limit limit (seed $seed)",
  async ({ limit, seed }) => {
    const random = seededRandom(seed);
    const cluster = new FillingCluster(3, random, { ...LIMITS[limit], compactionPauseMs: 200 });
    await cluster.start();
    await cluster.runToCompletion(cluster.node(2).published);
    cluster.members[2]!.kill();
    await cluster.advance(4000);
    for (let round = 0; round < 6; round++) {
      for (let n = 0; n < 25; n++) expect(await cluster.write(randomPut(random))).toBeUndefined();
      await cluster.write(PUT_LAST_KEY);
      await cluster.deleteAll();
      await cluster.compact();
      await cluster.advance(500);
    }
    await cluster.start();
    for (let n = 0; n < 20; n++) expect(await cluster.write(randomPut(random, 3), n % 2 === 0 ? 2 : 0)).toBeUndefined();
    await cluster.advance(5000);
    expect(cluster.alarms()).toEqual([]);
    expect(cluster.node(2).machine.sizes.dbSize).toBeLessThanOrEqual(cluster.node().machine.sizes.dbSize);
  },
);

test("a member that catches up does not raise an alarm that the cluster has already resolved", async () => {
  const random = seededRandom(1);
  const cluster = new FillingCluster(3, random, LIMITS.memory);
  await cluster.start();
  cluster.members[2]!.kill();
  await cluster.advance(4000);
  await cluster.write(PUT_LAST_KEY);
  // A direct proposal bypasses the proposing member's space check, so the log gets a write that does not fit.
  while ((await cluster.runToCompletion(cluster.node().propose(randomPut(random)))).fault === undefined);
  await cluster.deleteAll();
  await cluster.compact();
  await cluster.advance(1000);
  await cluster.disarmAlarms();
  await cluster.start();
  await cluster.advance(5000);
  expect(cluster.alarms()).toEqual([]);
});

test("a member that stays over its quota raises the alarm, although no client writes through it", async () => {
  const random = seededRandom(1);
  const cluster = new FillingCluster(3, random, LIMITS.quota);
  await cluster.start();
  for (let n = 0; n < 60; n++) await cluster.runToCompletion(cluster.node().propose(randomPut(random)));
  await cluster.advance(1000);
  expect(cluster.alarms().map(({ memberID }) => memberID)).toContain(cluster.node(1).selfId);
});

test("a compaction that is blocked by a snapshot does not delay the NOSPACE alarm", async () => {
  const cluster = new FillingCluster(1, seededRandom(1), { quotaBytes: 20 << 20, maxRequestBytes: 2 << 20 });
  await cluster.start();
  const put: Command = { put: { key: bytes("large"), value: new Uint8Array(1 << 20) } };
  for (let n = 0; n < 18; n++) expect(await cluster.write(put)).toBeUndefined();
  const reader = { host: "client", connection: {}, onFinished: () => undefined };
  await cluster.runToCompletion(cluster.node().state.snapshots.takeForClient(reader, () => true));
  await cluster.write({ compaction: { revision: BigInt(cluster.node().machine.mvcc.currentRevision) } });
  await cluster.advance(500);
  let fault: string | undefined;
  while (fault === undefined) fault = await cluster.write(put);
  await cluster.advance(100);
  expect(cluster.node().machine.mvcc.compactionJobs).toHaveLength(1);
  expect(fault).toBe("no-space");
  expect(cluster.alarms()).toHaveLength(1);
});
