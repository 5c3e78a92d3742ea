import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { fakeEtcd } from "../operator/fake-etcd.ts";
import { goldenFile } from "../harness/golden.ts";

/**
 * Starts a fake follower that serves `bytes` as its snapshot. With `failsAtEnd`, the stream fails after those bytes.
 */
export async function snapshotMember(
  bytes = Buffer.from(goldenFile("snapshots/keys100.db")),
  failsAtEnd = false,
  id = 2n,
) {
  const snapshotMetadata: Record<string, unknown>[] = [];
  const fake = await fakeEtcd({
    maintenance: {
      status: () => ({
        header: { clusterId: 9n, memberId: id },
        leader: 1n,
        raftIndex: 10n + id,
        version: "3.6.16",
        dbSize: 4096n,
      }),
      async *snapshot(_, metadata) {
        snapshotMetadata.push(metadata);
        for (let offset = 0; offset < bytes.length; offset += 5000)
          yield { blob: bytes.subarray(offset, offset + 5000) };
        if (failsAtEnd) throw new RpcError(Code.UNAVAILABLE, "etcdserver: server stopped");
      },
    },
    kv: { range: () => ({}) },
  });
  return { ...fake, snapshotMetadata, source: { endpoint: fake.endpoint, peerUrl: "http://127.0.0.1:1" } };
}

/** Starts a fake member like `snapshotMember`, whose peer port reports a damaged file. The ID 1 makes it the leader. */
export async function damagedSnapshotMember(id: bigint) {
  const member = await snapshotMember(undefined, false, id);
  const damage = [{ file: "000001.val", reason: "corrupt" }];
  const identity = { podName: "x", podUid: "p", clusterUid: "u", phase: "Running", volume: "Owned", damage };
  const peer = createServer((_, response) => response.end(JSON.stringify(identity))).listen(0, "127.0.0.1");
  onTestFinished(() => void peer.close());
  await once(peer, "listening");
  const peerUrl = `http://127.0.0.1:${(peer.address() as AddressInfo).port}`;
  return { ...member, source: { ...member.source, peerUrl } };
}
