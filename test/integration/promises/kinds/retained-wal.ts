import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { startAll, type ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import { filesEndingWith } from "#/test/support/storage/damaged-files.ts";
import { storeNames } from "../data-layout.ts";
import { writeSample } from "../sample-data.ts";
import type { SampleKind } from "../sample.ts";
import { socketMembers } from "./socket-members.ts";

/** The large writes must not cause an election on a slow machine. */
const SLOW_ELECTIONS = "--election-timeout=3000";

/** Three members, of which two retain a WAL segment for the third. That member then catches up without a snapshot. */
export const retainedWal: SampleKind = {
  async write(root) {
    const members = await socketMembers(root, 3, SLOW_ELECTIONS);
    await startAll(members);
    const leader = await agreedLeader(members);
    const absent = must(members.find((member) => member !== leader));
    const others = members.filter((member) => member !== absent);
    // The missed entries must be smaller than half of the store, and cross the end of a segment, which has 64 MB.
    await writeMegabytes(leader, "stored", 180);
    await agreedLeader(members);
    // The members report their positions to each other every few seconds.
    await sleep(5000);
    await absent.stop();
    await writeMegabytes(leader, "missed", 20);
    await writeSample(leader.client, "missed");
    const revision = Number((await leader.client.status()).header.revision);
    const hash = await hashAt(leader, revision);
    for (const member of others) await expect.poll(() => retainedSegments(member)).toHaveLength(1);
    await Promise.all(others.map((member) => member.stop()));
    return { absentName: absent.name, revision, hash };
  },
  async check(root, { absentName, revision, hash }) {
    const members = await socketMembers(root, 3, SLOW_ELECTIONS);
    const absent = must(members.find(({ name }) => name === absentName));
    const others = members.filter((member) => member !== absent);
    for (const member of others) expect(retainedSegments(member)).toHaveLength(1);
    await startAll(others);
    await agreedLeader(others);
    const storesBefore = storeNames(absent);
    await startAll([absent]);
    await agreedLeader(members);
    expect(storeNames(absent)).toEqual(storesBefore);
    expect(await hashAt(absent, revision)).toBe(hash);
    for (const member of others) await expect.poll(() => retainedSegments(member)).toEqual([]);
  },
};

/** Each value is its number followed by zeros, which take no space in a stored sample. */
async function writeMegabytes({ client }: ClusterMember, prefix: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const value = Buffer.concat([Buffer.of(i)], 1_000_000);
    await client.call(KV.method.put, { key: bytes(`${prefix}-large/${String(i)}`), value }, 60_000);
  }
}

async function hashAt({ client }: ClusterMember, revision: number): Promise<number> {
  return (await client.call(Maintenance.method.hashKV, { revision: BigInt(revision) }, 60_000)).hash;
}

function retainedSegments({ dataDir }: ClusterMember): readonly string[] {
  return filesEndingWith(join(dataDir, "member/wal"), ".wal.retained");
}
