import { expect, test } from "vitest";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

test.each([
  ["too long", `unixs://${"a".repeat(120)}:1`],
  ["broken by a zero byte", "unixs://a\0b:1"],
])("a peer whose socket path is %s does not crash the member, and can be removed after a restart", async (_, url) => {
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1 });
  const { client } = cluster.member(0);
  const { member } = await client.call(ClusterService.method.memberAdd, { peerURLs: [url], isLearner: true });
  await cluster.member(0).kill();
  await cluster.start();
  const { members } = await client.call(ClusterService.method.memberRemove, { ID: member?.ID ?? 0n }, 30_000);
  expect(members).toHaveLength(1);
});
