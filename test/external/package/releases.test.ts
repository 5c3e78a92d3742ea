import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import { kubernetesBinary } from "#/tools/kubernetes/binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { BUILD_TIMEOUT_MS, ensureReleaseBuilt, releaseFolder } from "#/test/integration/promises/built-release.ts";
import { storeNames } from "#/test/integration/promises/data-layout.ts";
import { listInterfaces, PROMISED_INTERFACES_PATH } from "#/test/integration/promises/interfaces.ts";
import { archive } from "#/test/integration/promises/kinds/backups.ts";
import { crashed } from "#/test/integration/promises/kinds/data-dirs.ts";
import { expectSitesResume, startSwitchedSites } from "#/test/integration/promises/kinds/sites.ts";
import { startBuiltMember } from "#/test/integration/promises/members.ts";
import { LAST_RELEASE } from "#/test/integration/promises/releases.ts";
import { readContents, SAMPLE_FLAGS, writeSample } from "#/test/integration/promises/sample-data.ts";
import { enterTempFolder, HERE } from "#/test/integration/promises/sample.ts";
import { startAll, type Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { makeLeader } from "#/test/support/members/leadership.ts";
import { asEtcd36, serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

/** These tests run the last release beside the current build. Run them with `npm run verify -- promises`. */

const released = releaseFolder(LAST_RELEASE);
beforeAll(() => ensureReleaseBuilt(LAST_RELEASE), BUILD_TIMEOUT_MS);

test("the release's interfaces match the committed list", async () => {
  await expect(`${(await listInterfaces(released)).join("\n")}\n`).toMatchFileSnapshot(PROMISED_INTERFACES_PATH);
});

test("the current chart renders with the release's values", () => {
  const values = `--values=${join(released, "charts/kvorum/values.yaml")}`;
  const args = ["template", "kvorum", join(repositoryRoot, "charts/kvorum"), "--kube-version=1.34.0", values];
  expect(execFileSync(kubernetesBinary("helm"), args, { encoding: "utf8", maxBuffer: 1 << 26 })).toContain(
    "kind: Deployment",
  );
});

test.each([
  ["the release", true],
  ["the current build", false],
])("a joint change completes during a rolling upgrade, while %s leads", (_, isLedByRelease) =>
  expectJointChangeCompletes(isLedByRelease),
);

test("the release rebuilds a backup from an archive that the current build wrote", async () => {
  enterTempFolder();
  await archive.check(released, await archive.write(repositoryRoot));
});

test("the release refuses the current format with a clear message, and leaves the data intact", async () => {
  enterTempFolder();
  const contents = await crashed.write(repositoryRoot);
  await expect(startBuiltMember(released, HERE)).rejects.toThrow("has format 5, written by a newer release");
  await crashed.check(repositoryRoot, contents);
});

test("the release shares a cluster with an upgraded and a new member, and each of the three sends snapshots to the others", async () => {
  const cluster = await startCluster({ binary: etcdOf(released), size: 2, flags: SAMPLE_FLAGS });
  await writeSample(cluster.member(0).client, "old");
  await cluster.member(1).stop();
  cluster.member(1).useProgram(etcdOf(repositoryRoot).command[0]);
  await cluster.start();
  await addMember(cluster);
  for (const sender of cluster.members) {
    for (const receiver of cluster.members.filter((member) => member !== sender)) {
      await sendSnapshot(cluster, sender, receiver);
      const [first, ...others] = await Promise.all(cluster.members.map(({ client }) => readContents(client)));
      expect(others).toEqual([first, first]);
    }
  }
}, 300_000);

test("a primary and a standby are upgraded one member at a time, and switch over in every mix of builds", async () => {
  enterTempFolder();
  const sites = await startSwitchedSites(released);
  for (const member of sites.members) {
    const contents = await readContents(member.client);
    await member.stop();
    member.useProgram(etcdOf(repositoryRoot).command[0]);
    await startAll([member]);
    await expectSitesResume(sites, contents);
  }
});

/** Asks the one upgraded member of three to remove another, which takes a joint change and the third member's vote. */
async function expectJointChangeCompletes(isLedByRelease: boolean): Promise<void> {
  const old = etcdOf(released);
  const cluster = await startCluster({
    binary: asEtcd36(serverBinary("kvorum")),
    firstBinaries: [old, old],
    size: 3,
    flags: ["--strict-reconfig-check=false"],
  });
  const [removed, kept, upgraded] = cluster.members;
  await makeLeader(cluster.members, isLedByRelease ? kept : upgraded);
  const ID = (await removed.client.status()).header?.memberId;
  await upgraded.client.call(ClusterService.method.memberRemove, { ID });
  await kept.client.put("after", "the change");
  expect((await kept.client.members()).members).toHaveLength(2);
  expect(upgraded.lineWith('"voters-outgoing":["')).toBeDefined();
}

function etcdOf(root: string) {
  return { name: "kvorum", command: [join(root, "dist/bin/etcd")] };
}

async function addMember(cluster: Cluster): Promise<void> {
  const others = [...cluster.members];
  const announce = async (peerUrl: string): Promise<readonly ClusterMember[]> => {
    // A cluster refuses a new member until the others have been connected for a while.
    const add = () => cluster.member(0).client.call(ClusterService.method.memberAdd, { peerURLs: [peerUrl] });
    await waitUntil("the cluster accepts a member", add, { timeoutMs: 60_000 });
    return others;
  };
  await cluster.add(announce, { binary: etcdOf(repositoryRoot) });
  await cluster.start();
}

/** Makes `sender` the leader, and lets `receiver` fall so far behind that it installs a snapshot as a new store. */
async function sendSnapshot(cluster: Cluster, sender: ClusterMember, receiver: ClusterMember): Promise<void> {
  // The sender keeps its log for the last receiver until that one reports its position, and would send no snapshot.
  await sender.stop();
  await cluster.start();
  await makeLeader(cluster.members, sender);
  await receiver.stop();
  const storesBefore = storeNames(receiver);
  await writeSample(sender.client, `${sender.name}-${receiver.name}`);
  await cluster.start();
  await expect
    .poll(() => storesBefore.includes(storeNames(receiver).toSorted().at(-1)), { timeout: 60_000 })
    .toBe(false);
  expect((await cluster.leader()).name).toBe(sender.name);
}
