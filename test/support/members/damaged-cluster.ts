import type { TestContext } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { Compare_CompareTarget as CompareTarget, KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "../clients/etcd-client.ts";
import { findText, flipBit, pointerBytes } from "../storage/damaged-files.ts";
import { waitUntil } from "../time/wait-until.ts";
import { Cluster, startAll, type ClusterMember } from "./cluster.ts";
import { agreedLeader, makeLeader } from "./leadership.ts";
import { serverBinary, type ServerBinary } from "./server-binary.ts";

export interface DamagedClusterOptions {
  /** For each of the first members, the number of the key whose value it has lost. */
  readonly damagedKeys: readonly number[];
  /** Whether the damage is to the pointers in LevelDB's tables, and not to the value files. */
  readonly isInTable?: boolean;
  /** The server of the third member. */
  readonly third?: ServerBinary;
  readonly extraFlags?: readonly string[];
}

const KEYS = 3;
/** The keys between two of the others, so that each of those has a row of pointers to itself. */
const FILLERS = 128;

/** Returns the value of the key `k/NUMBER` in a damaged cluster. */
export function valueOf(keyNumber: number): string {
  return `value ${String(keyNumber)}`.padEnd(4000, ".");
}

/** Starts three members with the keys `k/0` to `k/2`. Resolves when each damaged member has reported its damage. */
export async function damagedCluster(
  { onTestFinished }: TestContext,
  { damagedKeys, isInTable = false, third, extraFlags = [] }: DamagedClusterOptions,
): Promise<Cluster> {
  const binary = serverBinary("kvorum");
  const flags = ["--snapshot-count=100", "--snapshot-catchup-entries=50"];
  const cluster = await Cluster.create({
    binary,
    size: 3,
    flags: [...flags, ...extraFlags],
    firstBinaries: [binary, binary, third ?? binary],
  });
  onTestFinished(() => cluster.destroy());
  await cluster.start();
  const { client } = cluster.member(2);
  for (let number = 0; number <= KEYS; number++) {
    for (let count = 0; count < (isInTable ? FILLERS : 0); count++) await client.put("filler", "filler", 30_000);
    if (number < KEYS) await client.put(`k/${String(number)}`, valueOf(number), 30_000);
  }
  await Promise.all(cluster.members.map((member) => member.client.range({ key: Buffer.from("k/0") }, 30_000)));
  // A restart empties the caches.
  await Promise.all(cluster.members.map((member) => member.stop()));
  await cluster.start();
  await agreedLeader(cluster.members);
  const suffix = isInTable ? ".ldb" : ".val";
  await Promise.all(
    damagedKeys.map(async (number, index) => {
      const [member, text] = [
        cluster.member(index),
        isInTable ? pointerBytes(1 + (FILLERS + 1) * (number + 1)) : `value ${String(number)}`,
      ];
      await waitUntil("the value is in its file", () => findText(member.dataDir, suffix, text));
      flipBit(member.dataDir, suffix, text);
      await member.logged("found damaged data");
    }),
  );
  return cluster;
}

/** Replaces `k/0` if it has its first value. */
export function swapFirstKey({ client }: ClusterMember) {
  const key = bytes("k/0");
  const targetUnion = { case: "value", value: bytes(valueOf(0)) } as const;
  const success = [{ request: { case: "requestPut", value: { key, value: bytes("new") } } }] as const;
  return client.call(KV.method.txn, { compare: [{ key, target: CompareTarget.VALUE, targetUnion }], success }, 30_000);
}

/**
 * Swaps `k/0` on the running members, which then compact its first value and lose it from their caches. The first of
 * them is the leader afterwards.
 */
export async function swapAndForget(members: readonly ClusterMember[]): Promise<void> {
  const leader = must(members[0]);
  await makeLeader(members, leader);
  const { header } = await swapFirstKey(leader);
  await leader.client.call(KV.method.compact, { revision: header?.revision, physical: true }, 30_000);
  for (const member of members) await member.logged("finished scheduled compaction");
  await Promise.all(members.map((member) => member.stop()));
  await startAll(members);
  await makeLeader(members, leader);
}
