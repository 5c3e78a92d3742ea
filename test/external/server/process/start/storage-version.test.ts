import { readFileSync } from "node:fs";
import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { encodeMessage } from "#/server/lib/proto/raft-codec.ts";
import { EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import { raftHeaders } from "#/server/consensus/transport/network-identity.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { message } from "#/test/support/network/peer-member.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createCluster } from "#/test/support/members/start-members.ts";
import { runKvorumTool, runEtcdTool } from "#/test/external/server/cli/etcdutl/both-tools.ts";

/** An ID that belongs to no member of the cluster. A member accepts Raft messages from it anyway. */
const NON_MEMBER_ID = 0x4242n;
const SNAPSHOT_COUNT = 10;

/**
 * Adds a request to the Raft log that etcd 3.5 does not support. It sends the request as a proposal, as a follower does
 * when it forwards a client's request to the leader.
 */
async function proposeNewerRequest({ client, peerUrl }: ClusterMember): Promise<void> {
  const { header } = await client.status();
  const [to, clusterId] = [header!.memberId, header!.clusterId];
  const request = create(InternalRaftRequestSchema, { header: { ID: 7n }, downgradeVersionTest: { ver: "3.6.0" } });
  const data = toBinary(InternalRaftRequestSchema, request);
  const entry = { type: EntryType.Normal, term: 0, index: 0, data };
  const body = encodeMessage(message({ type: MessageType.Prop, from: NON_MEMBER_ID, to, entries: [entry] }));
  const headers = raftHeaders({ selfId: NON_MEMBER_ID, clusterId, etcdVersion: "3.6.16", localPeerUrls: [] });
  const response = await fetch(`${peerUrl}/raft`, { method: "POST", headers, body: Buffer.from(body) });
  if (response.status !== 204) throw new Error(`${String(response.status)} ${await response.text()}`);
}

function countRefusedDowngrades({ logPath }: ClusterMember): number {
  return readFileSync(logPath, "utf8").split("WAL contains newer entries").length - 1;
}

/**
 * Waits until the member reports the given storage version. The member checks every four seconds whether to update its
 * version.
 */
async function waitForStorageVersion(member: ClusterMember, version: string): Promise<void> {
  await expect.poll(async () => (await member.client.status()).storageVersion, { timeout: 30_000 }).toBe(version);
}

test.each([
  ["source", runKvorumTool],
  ["etcd", runEtcdTool],
] as const)(
  "%s keeps storage version 3.6 while its log contains an entry that 3.5 does not support",
  async (server, etcdutl) => {
    const flags = [`--snapshot-count=${String(SNAPSHOT_COUNT)}`];
    const cluster = await createCluster({ binary: serverBinary(server), size: 1, flags });
    const member = cluster.member(0);
    await cluster.start();
    await waitForStorageVersion(member, "3.6.0");

    // This entry does not block the downgrade. The member takes a snapshot after it lowers the cluster version, and
    // that snapshot covers the entry.
    await proposeNewerRequest(member);
    member.etcdctl("downgrade", "enable", "3.5");
    await waitForStorageVersion(member, "3.5.0");

    await proposeNewerRequest(member);
    await member.stop();
    expect(etcdutl("migrate", "--data-dir", member.dataDir, "--target-version", "3.6").status).toBe(0);
    await cluster.start();
    await expect.poll(() => countRefusedDowngrades(member), { timeout: 30_000 }).toBeGreaterThan(1);
    expect((await member.client.status()).storageVersion).toBe("3.6.0");

    for (let i = 0; i <= SNAPSHOT_COUNT; i++) member.etcdctl("put", "key", String(i));
    await waitForStorageVersion(member, "3.5.0");
  },
);
