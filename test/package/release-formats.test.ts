import { readdirSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { Membership } from "../../server/proto/gen/kvorum_membership_pb.js";
import { Cluster as ClusterService, Maintenance } from "../../server/proto/gen/rpc_pb.js";
import { repositoryRoot } from "../../tools/repository-root.ts";
import { ensureReleaseBuilt, releaseFolder } from "../integration/promises/built-release.ts";
import { INLINE, layoutOf, VALUE_FILES } from "../integration/promises/data-layout.ts";
import { startBuiltMember } from "../integration/promises/members.ts";
import { LAST_FORMAT_1_RELEASE, RELEASES } from "../integration/promises/releases.ts";
import { readContents, writeSample } from "../integration/promises/sample-data.ts";
import { Cluster, type ClusterMember } from "../support/members/cluster.ts";
import { atEnd } from "../support/harness/lifetime.ts";
import { tempFolder } from "../support/harness/temp-folder.ts";
import { waitUntil } from "../support/time/wait-until.ts";

/** These tests check the formats of the data directory against the releases. Run `npm run verify -- promises`. */

const BUILD_TIMEOUT_MS = 30 * 60_000;
/** The log is so short that a member that has missed a sample needs a snapshot. */
const FLAGS = ["--snapshot-count=40", "--snapshot-catchup-entries=10", "--bcrypt-cost=4"];

const released = (): string => releaseFolder(LAST_FORMAT_1_RELEASE);

describe.each(RELEASES)("a data directory of release $name", (release) => {
  beforeAll(() => ensureReleaseBuilt(release), BUILD_TIMEOUT_MS);

  test("keeps format 1 until value files are enabled, and keeps its contents when its values move", async () => {
    const folder = tempFolder();
    const format1Flags = release.hasValueFiles ? ["--value-files=off"] : [];
    const old = await startBuiltMember(releaseFolder(release), folder, ...FLAGS, ...format1Flags);
    await writeSample(old.client, "old");
    await old.stop();
    const upgraded = await startBuiltMember(repositoryRoot, folder, ...FLAGS);
    await writeSample(upgraded.client, "upgraded");
    await upgraded.client.call(Maintenance.method.defragment, {});
    const contents = await readContents(upgraded.client);
    await upgraded.stop();
    expect(layoutOf(upgraded)).toEqual(INLINE);

    const enabled = await startBuiltMember(repositoryRoot, folder, ...FLAGS, "--value-files=on");
    expect(await readContents(enabled.client)).toEqual(contents);
    await enabled.client.call(Maintenance.method.defragment, {});
    expect(await readContents(enabled.client)).toEqual(contents);
    await enabled.kill();
    expect(layoutOf(enabled)).toEqual(VALUE_FILES);
    const restarted = await startBuiltMember(repositoryRoot, folder, ...FLAGS);
    expect(await readContents(restarted.client)).toEqual(contents);
  });

  test("gets format 3 with a standby, which the release refuses, and keeps its contents", async () => {
    const folder = tempFolder();
    const old = await startBuiltMember(releaseFolder(release), folder, ...FLAGS);
    await writeSample(old.client, "old");
    await old.stop();
    const upgraded = await startBuiltMember(repositoryRoot, folder, ...FLAGS);
    const { member } = await upgraded.client.call(Membership.method.addStandby, { peerUrls: ["http://127.0.0.1:1"] });
    await upgraded.client.call(ClusterService.method.memberRemove, { ID: member.ID });
    const contents = await readContents(upgraded.client);
    await upgraded.stop();
    await expect(startBuiltMember(releaseFolder(release), folder)).rejects.toThrow("format 3");
    const restarted = await startBuiltMember(repositoryRoot, folder, ...FLAGS, "--value-files=on");
    await restarted.client.call(Maintenance.method.defragment, {});
    expect(await readContents(restarted.client)).toEqual(contents);
    expect(layoutOf(restarted)).toEqual({ format: "3\n", hasValueFiles: true });
  });
});

describe(`release ${LAST_FORMAT_1_RELEASE.name}`, () => {
  beforeAll(() => ensureReleaseBuilt(LAST_FORMAT_1_RELEASE), BUILD_TIMEOUT_MS);

  test("refuses format 2 with a clear message, and leaves the data intact", async () => {
    const folder = tempFolder();
    const member = await startBuiltMember(repositoryRoot, folder, ...FLAGS);
    await writeSample(member.client, "new");
    const contents = await readContents(member.client);
    await member.stop();
    await expect(startBuiltMember(released(), folder)).rejects.toThrow(
      "has format 2, written by a newer release; this release supports format 1: start the newer release again",
    );
    expect(await readContents((await startBuiltMember(repositoryRoot, folder, ...FLAGS)).client)).toEqual(contents);
  });

  test("shares a cluster with members of both formats, and each of the three sends snapshots to the others", async () => {
    const cluster = await Cluster.create({ binary: etcdOf(released()), size: 1, flags: FLAGS });
    atEnd(() => cluster.destroy());
    await cluster.start();
    await addMember(cluster, "--value-files=off");
    await addMember(cluster, "--value-files=on");
    for (const sender of cluster.members) {
      for (const receiver of cluster.members.filter((member) => member !== sender)) {
        await sendSnapshot(cluster, sender, receiver);
        const [first, ...others] = await Promise.all(cluster.members.map(({ client }) => readContents(client)));
        expect(others).toEqual([first, first]);
      }
    }
    expect(cluster.members.map(layoutOf)).toEqual([INLINE, INLINE, VALUE_FILES]);
  }, 300_000);
});

function etcdOf(root: string, ...flags: readonly string[]) {
  return { name: "kvorum", command: [join(root, "dist/bin/etcd"), ...flags] };
}

async function addMember(cluster: Cluster, flag: string): Promise<void> {
  const others = [...cluster.members];
  const announce = async (peerUrl: string): Promise<readonly ClusterMember[]> => {
    // A cluster refuses a new member until the others have been connected for a while.
    const add = () => cluster.member(0).client.call(ClusterService.method.memberAdd, { peerURLs: [peerUrl] });
    await waitUntil("the cluster accepts a member", add, { timeoutMs: 60_000 });
    return others;
  };
  await cluster.add(announce, { binary: etcdOf(repositoryRoot, flag) });
  await cluster.start();
}

/** Makes `sender` the leader, and lets `receiver` fall so far behind that it installs a snapshot as a new store. */
async function sendSnapshot(cluster: Cluster, sender: ClusterMember, receiver: ClusterMember): Promise<void> {
  const targetID = (await sender.client.status()).header?.memberId;
  await (await cluster.leader()).client.call(Maintenance.method.moveLeader, { targetID });
  await receiver.stop();
  const stores = () => readdirSync(join(receiver.dataDir, "member")).filter((name) => name.startsWith("store-"));
  const storesBefore = stores();
  await writeSample(sender.client, `${sender.name}-${receiver.name}`);
  await cluster.start();
  await expect.poll(() => storesBefore.includes(stores().toSorted().at(-1)), { timeout: 60_000 }).toBe(false);
  expect((await cluster.leader()).name).toBe(sender.name);
}
