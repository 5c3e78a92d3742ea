import { expect, test } from "vitest";
import { takeBackup } from "#/operator/backup/operations/take-backup.ts";
import { VolumeStore } from "#/operator/backup/store/volume-store.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

test("a verified backup can be taken from a learner whose voters are down", async () => {
  const cluster = await startCluster({ binary: serverBinary("source"), size: 1 });
  await cluster.member(0).client.put("key", "value");
  await new MembershipDriver(cluster).addLearner();
  const { client, clientUrl, peerUrl } = cluster.member(1);
  await expect
    .poll(async () => (await client.range({ key: Buffer.from("key"), serializable: true })).kvs)
    .toHaveLength(1);
  await cluster.member(0).kill();
  const manifest = await takeBackup({
    location: { namespace: "ns", cluster: "x", clusterUid: "uid", backup: "b" },
    endpoints: [{ endpoint: clientUrl, peerUrl }],
    allowWithoutQuorum: true,
    store: new VolumeStore(nodeDisk, tempFolder()),
    workFolder: tempFolder(),
    dependencies: testJobDependencies(),
  });
  expect(manifest.revision).toBe(2);
});
