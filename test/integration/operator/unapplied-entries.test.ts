import { expect, test } from "vitest";
import { createVolumeSnapshot } from "#/operator/backup/snapshot/volume-snapshot.ts";
import { fetchIdentity } from "#/operator/etcd/identity.ts";
import { Cluster } from "#/server/lib/proto/gen/rpc_pb.js";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { ManualOperator } from "#/test/support/operator/manual-operator.ts";
import { Pod } from "#/test/support/operator/pod.ts";
import { CLUSTER_UID, killAtEnd, podCluster } from "../promises/members.ts";

test("a leader without a quorum reports the write that only its log has, and a backup of its volume keeps it", async () => {
  const operator = new ManualOperator(CLUSTER_UID, () => []);
  const cluster = podCluster(repositoryRoot, operator);
  // The leader must not step down before the write arrives.
  const pod = await Pod.create({ ...cluster, flags: ["--election-timeout=50000"] }, "x-0", "a");
  const { server } = pod;
  killAtEnd(server);
  await operator.offer(await pod.start(), operator.newPermit(pod));
  await pod.reaches("Running");
  const [port] = await freePorts(1);
  // The second voter never starts, so the leader learns of no further commit.
  await server.client.call(Cluster.method.memberAdd, { peerURLs: [`http://127.0.0.1:${String(port)}`] });
  await expect(server.client.put("key", "value", 2000)).rejects.toThrow("DEADLINE_EXCEEDED");
  const { header, raftIndex, raftTerm } = await server.client.status();
  const lastEntry = { index: Number(raftIndex) + 1, term: Number(raftTerm) };
  expect(await fetchIdentity(server.listenPeerUrl)).toMatchObject({ identity: { lastEntry } });

  await server.kill();
  const { spooled, summary } = await createVolumeSnapshot(server.dataDir, tempFolder(), testJobDependencies());
  await spooled.file.close();
  expect(summary).toMatchObject({ revision: Number(header?.revision) + 1, raftIndex: lastEntry.index });
});
