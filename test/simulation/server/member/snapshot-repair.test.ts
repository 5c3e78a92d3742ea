import { expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { PeerCallError } from "#/server/lib/ports/peer-call-error.ts";
import { Compare_CompareTarget as CompareTarget } from "#/server/lib/proto/gen/rpc_pb.js";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { FailingCluster, faults } from "./failing-cluster.ts";
import type { SimulatedMember } from "./simulated-member.ts";

/** It is too large for the value cache. */
const LOST = { key: bytes("lost"), value: new Uint8Array(5000) };
const COMPARE = {
  key: LOST.key,
  target: CompareTarget.VALUE,
  targetUnion: { case: "value", value: bytes("") },
} as const;

const revisionOf = ({ node }: SimulatedMember) => node?.machine.mvcc.currentRevision;

/** Starts three members, of which one has just met an entry that needs a record which it cannot read or get. */
async function blockedCluster(seed: number, { isLeaderDamaged = false, redirectsClients = true } = {}) {
  const config = { preVote: true, strictReconfigCheck: false, redirectsClients };
  const cluster = new FailingCluster(3, seededRandom(seed), config);
  const { network } = cluster;
  const calls = network.calls.bind(network);
  network.calls = (...args) => ({ ...calls(...args), record: () => Promise.reject(new PeerCallError("compacted")) });
  await cluster.start();
  await cluster.advance(3000);
  await cluster.write({ put: LOST });
  await cluster.advance(3000);
  const { leader, followers } = cluster;
  const [damaged, first, second] = isLeaderDamaged ? [leader, ...followers] : [followers[0], leader, followers[1]];
  const { store } = must(damaged?.node).replica;
  const getMany = store.getMany.bind(store);
  store.getMany = () => Promise.reject(new DamageError("read", { file: "000001.val", reason: "a checksum is wrong" }));
  await cluster.write(
    { txn: { compare: [COMPARE], failure: [{ request: { case: "requestPut", value: LOST } }] } },
    cluster.members.indexOf(must(first)),
  );
  const undoDamage = (): void => void (store.getMany = getMany);
  const isReplaced = (): boolean => damaged?.node?.replica.store !== store;
  return { cluster, damaged: must(damaged), first: must(first), second: must(second), undoDamage, isReplaced };
}

test.each([
  [1400, 0],
  [2200, 1],
])("a member whose record becomes readable after %i ms gets %i snapshots", async (delayMs, snapshots) => {
  const { cluster, damaged, first, undoDamage } = await blockedCluster(1);
  // The member requests a snapshot after 2 s, and tries to read twice a second.
  await cluster.advance(delayMs);
  undoDamage();
  await cluster.advance(10_000);
  expect([revisionOf(damaged), cluster.network.snapshots]).toEqual([revisionOf(first), snapshots]);
});

test("a blocked leader resigns and is repaired, even if it does not redirect clients", async () => {
  const { cluster, damaged, first } = await blockedCluster(1, { isLeaderDamaged: true, redirectsClients: false });
  await cluster.advance(15_000);
  expect([revisionOf(damaged), cluster.network.snapshots]).toEqual([revisionOf(first), 1]);
});

test("a repaired member counts its quorum in the configuration that it has skipped to", async () => {
  const { cluster, damaged, first, second, isReplaced } = await blockedCluster(1);
  await cluster.runToCompletion(must(first.node).members.remove(must(second.id), INTERNAL_CONTEXT));
  await cluster.advanceUntil(isReplaced);
  await cluster.advance(1000);
  await cluster.runToCompletion(must(first.node).transferLeader(must(damaged.id)));
  await cluster.runToCompletion(must(damaged.node).members.remove(must(first.id), INTERNAL_CONTEXT));
  await cluster.advance(3000);
  expect(faults(await cluster.finish([cluster.put(damaged)]))).toEqual([]);
});

test.each([2, 3, 8, 9, 15, 16, 19, 23])(
  "a member that a quorum needs loses no acknowledged write when its power fails around a repair (seed %i)",
  async (seed) => {
    const { cluster, damaged, first, second, isReplaced } = await blockedCluster(seed);
    second.kill();
    let acknowledged = 0;
    const write = async (): Promise<void> => {
      while (damaged.isAlive) {
        const { revision } = await must(first.node).propose({ put: { key: bytes("k") } }, undefined, INTERNAL_CONTEXT);
        acknowledged = revision;
        await cluster.time.sleep(20);
      }
    };
    write().catch(() => undefined);
    await cluster.advanceUntil(() => cluster.network.snapshots > 0);
    // Odd seeds count the disk's calls from the transfer, and even ones from the end of the installation.
    if (seed % 2 === 0) await cluster.advanceUntil(isReplaced);
    damaged.scheduleCrash(seed % 2 === 0 ? seed : 5 * seed, true);
    await cluster.advanceUntil(() => !damaged.isAlive);
    await cluster.advance(10);
    first.kill();
    for (const member of [damaged, second]) member.start();
    await cluster.advance(10_000);
    expect(acknowledged).toBeGreaterThan(20);
    expect(revisionOf(second)).toBeGreaterThanOrEqual(acknowledged);
    expect(revisionOf(damaged)).toBe(revisionOf(second));
  },
);
