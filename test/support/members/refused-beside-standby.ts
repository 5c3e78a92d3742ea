import { expect } from "vitest";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "../clients/etcd-client.ts";
import { serverBinary, type ServerBinary } from "./server-binary.ts";
import { startCluster } from "./start-members.ts";

/** Checks that a cluster with a standby sends no entries to this server, and accepts Kvorum in its place. */
export async function expectRefusedBesideStandby(binary: ServerBinary): Promise<void> {
  const flags = ["--strict-reconfig-check=false"];
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1, flags });
  const leader = cluster.member(0);
  await cluster.add(async (peerUrl) => {
    await leader.client.call(Membership.method.addStandby, { peerUrls: [peerUrl] });
    return [leader];
  });
  await cluster.start();
  const others = [...cluster.members];
  const addLearner = async (peerUrl: string) => {
    await leader.client.call(ClusterService.method.memberAdd, { peerURLs: [peerUrl], isLearner: true });
    return others;
  };
  const refused = await cluster.add(addLearner, { binary });
  // etcd exits by itself if it finds more learners than it allows.
  refused.start("--max-learners=2");
  await leader.logged("ignoring a member that runs etcd", 30_000);
  // A member that gets entries has published its name by the end of this wait.
  await expect(refused.ready(3000)).rejects.toThrow("ready to serve");
  expect((await leader.client.members()).members.filter(({ name }) => name === "")).toHaveLength(1);
  await refused.kill();

  const successor = await cluster.add(() => Promise.resolve(others), { dead: refused });
  await leader.client.put("key", "value");
  successor.start();
  await successor.ready();
  expect((await successor.client.range({ key: bytes("key"), serializable: true })).count).toBe(1n);
}
