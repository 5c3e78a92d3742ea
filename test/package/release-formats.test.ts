import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test } from "vitest";
import { must } from "../../server/base/assert.ts";
import { Membership } from "../../server/proto/gen/kvorum_membership_pb.js";
import { Cluster as ClusterService, KV, Maintenance } from "../../server/proto/gen/rpc_pb.js";
import { repositoryRoot } from "../../tools/repository-root.ts";
import { ensureReleaseBuilt, releaseFolder } from "../integration/promises/built-release.ts";
import { CURRENT_LAYOUT, layoutOf } from "../integration/promises/data-layout.ts";
import { startBuiltMember } from "../integration/promises/members.ts";
import { LAST_RELEASE, RELEASES } from "../integration/promises/releases.ts";
import { readContents, writeSample } from "../integration/promises/sample-data.ts";
import { Cluster, type ClusterMember } from "../support/members/cluster.ts";
import { agreedLeader } from "../support/members/leadership.ts";
import { bytes } from "../support/clients/etcd-client.ts";
import { filesEndingWith } from "../support/storage/damaged-files.ts";
import { atEnd } from "../support/harness/lifetime.ts";
import { tempFolder } from "../support/harness/temp-folder.ts";
import { waitUntil } from "../support/time/wait-until.ts";

/** These tests check the formats of the data directory against the releases. Run `npm run verify -- promises`. */

const BUILD_TIMEOUT_MS = 30 * 60_000;
/** The log is so short that a member that has missed a sample needs a snapshot. */
const FLAGS = ["--snapshot-count=40", "--snapshot-catchup-entries=10", "--bcrypt-cost=4"];

const MIGRATED = "migrated the store";

const etcdutl = (...args: string[]) => execFileSync(join(repositoryRoot, "dist/bin/etcdutl"), args, { stdio: "pipe" });

describe.each(RELEASES)("a data directory of release $name", (release) => {
  beforeAll(() => ensureReleaseBuilt(release), BUILD_TIMEOUT_MS);

  const formats = [1, ...(release.hasValueFiles ? [2] : []), ...(release.hasStandby ? [3] : [])];
  test.each(formats)(
    "opens whole in format %i, with an equal HashKV before and after its migration",
    async (format) => {
      const folder = tempFolder();
      const format1Flags = format === 1 && release.hasValueFiles ? ["--value-files=off"] : [];
      const old = await startBuiltMember(releaseFolder(release), folder, ...FLAGS, ...format1Flags);
      await writeSample(old.client, "old");
      if (format === 3) {
        const { member } = await old.client.call(Membership.method.addStandby, { peerUrls: ["http://127.0.0.1:1"] });
        await old.client.call(ClusterService.method.memberRemove, { ID: member.ID });
      }
      const [contents, { hash }] = [await readContents(old.client), await old.client.hashKv(0n)];
      await old.stop();
      etcdutl("defrag", `--data-dir=${old.dataDir}`);
      expect(etcdutl("hashkv", old.dataDir).toString()).toContain(String(hash));
      expect(layoutOf(old)).toEqual({ format: `${format}\n`, hasValueFiles: format > 1 });

      const upgraded = await startBuiltMember(repositoryRoot, folder, ...FLAGS);
      expect(await upgraded.client.hashKv(0n)).toMatchObject({ hash });
      await upgraded.logged(MIGRATED);
      await upgraded.client.call(Maintenance.method.defragment, {});
      expect(await readContents(upgraded.client)).toEqual(contents);
      await upgraded.kill();
      expect(layoutOf(upgraded)).toEqual(CURRENT_LAYOUT);
      expect(existsSync(join(old.dataDir, "member/had-standby"))).toBe(format === 3);
      const restarted = await startBuiltMember(repositoryRoot, folder, ...FLAGS);
      expect(await readContents(restarted.client)).toEqual(contents);
      expect(await restarted.client.hashKv(0n)).toMatchObject({ hash });
    },
  );
});

describe(`release ${LAST_RELEASE.name}`, () => {
  const released = releaseFolder(LAST_RELEASE);
  beforeAll(() => ensureReleaseBuilt(LAST_RELEASE), BUILD_TIMEOUT_MS);

  test("refuses the current format with a clear message, and leaves the data intact", async () => {
    const folder = tempFolder();
    const member = await startBuiltMember(repositoryRoot, folder, ...FLAGS);
    await writeSample(member.client, "new");
    const contents = await readContents(member.client);
    await member.stop();
    await expect(startBuiltMember(released, folder)).rejects.toThrow("has format 4, written by a newer release");
    expect(await readContents((await startBuiltMember(repositoryRoot, folder, ...FLAGS)).client)).toEqual(contents);
  });

  test("shares a cluster with a migrated and a new member, and each of the three sends snapshots to the others", async () => {
    const cluster = await Cluster.create({ binary: etcdOf(released), size: 2, flags: FLAGS });
    atEnd(() => cluster.destroy());
    await cluster.start();
    await writeSample(cluster.member(0).client, "old");
    await cluster.member(1).stop();
    cluster.member(1).useProgram(etcdOf(repositoryRoot).command[0]);
    await cluster.start();
    await addMember(cluster);
    // The first leader keeps the log for the member that has just joined, so it would send no snapshot.
    for (const sender of cluster.members.toReversed()) {
      for (const receiver of cluster.members.filter((member) => member !== sender)) {
        await sendSnapshot(cluster, sender, receiver);
        const [first, ...others] = await Promise.all(cluster.members.map(({ client }) => readContents(client)));
        expect(others).toEqual([first, first]);
      }
    }
    expect(cluster.members.map((member) => layoutOf(member).format)).toEqual(["2\n", "4\n", "4\n"]);
  }, 300_000);
});

describe.each(RELEASES.filter(({ hasStandby }) => hasStandby))(
  "a primary and a standby of release $name",
  (release) => {
    const old = releaseFolder(release);
    beforeAll(() => ensureReleaseBuilt(release), BUILD_TIMEOUT_MS);

    test.each([
      ["a clean stop", "stop"],
      ["a crash", "kill"],
    ] as const)("resume after a switchover and %s in the current build", async (_, stopMethod) => {
      const sites = await startSwitchedSites(old);
      await expectSitesResume(sites, sites.cluster.members, stopMethod);
    });

    test("are upgraded one member at a time, and switch over in every mix of builds", async () => {
      const sites = await startSwitchedSites(old);
      for (const member of sites.cluster.members) await expectSitesResume(sites, [member], "stop");
    });
  },
);

describe.each(RELEASES.filter(({ retainsSegments }) => retainsSegments))(
  "retained segments of release $name",
  (release) => {
    beforeAll(() => ensureReleaseBuilt(release), BUILD_TIMEOUT_MS);

    test("let a member that is behind catch up from the current build without a snapshot", async () => {
      // The large writes must not cause an election on a slow machine.
      const flags = [...FLAGS, "--election-timeout=3000"];
      const cluster = await Cluster.create({ binary: etcdOf(releaseFolder(release)), size: 3, flags });
      atEnd(() => cluster.destroy());
      await cluster.start();
      const leader = await agreedLeader(cluster.members);
      const absent = must(cluster.members.find((member) => member !== leader));
      const others = cluster.members.filter((member) => member !== absent);
      // The missed entries must be smaller than half of the store, and cross the end of a segment, which has 64 MB.
      await writeMegabytes(leader, "stored", 180);
      await agreedLeader(cluster.members);
      // The members report their positions to each other every few seconds.
      await sleep(5000);
      await absent.stop();
      await writeMegabytes(leader, "missed", 20);
      await writeSample(leader.client, "missed");
      const { header } = await leader.client.status();
      const { hash } = await leader.client.call(Maintenance.method.hashKV, { revision: header.revision }, 60_000);
      for (const member of others) await expect.poll(() => retainedSegments(member)).toHaveLength(1);
      await Promise.all(others.map((member) => member.stop()));
      for (const member of others) expect(retainedSegments(member)).toHaveLength(1);

      for (const member of cluster.members) member.useProgram(etcdOf(repositoryRoot).command[0]);
      for (const member of others) member.start();
      await agreedLeader(others);
      const storesBefore = storeFolders(absent);
      await cluster.start();
      await agreedLeader(cluster.members);
      expect(storeFolders(absent)).toEqual(storesBefore);
      expect(await absent.client.call(Maintenance.method.hashKV, { revision: header.revision }, 60_000)).toMatchObject({
        hash,
      });
      for (const member of others) await expect.poll(() => retainedSegments(member)).toEqual([]);
    });
  },
);

/** A cluster of one voter and one member of a standby. The second member is the voter after an odd number of switchovers. */
interface Sites {
  readonly cluster: Cluster;
  switchovers: number;
}

async function startSwitchedSites(root: string): Promise<Sites> {
  const cluster = await Cluster.create({ binary: etcdOf(root), size: 1, flags: FLAGS });
  atEnd(() => cluster.destroy());
  await cluster.start();
  const first = cluster.member(0);
  await writeSample(first.client, "first");
  await cluster.add(async (peerUrl) => {
    await first.client.call(Membership.method.addStandby, { peerUrls: [peerUrl] });
    return [first];
  });
  await cluster.start();
  const sites = { cluster, switchovers: 0 };
  await switchOver(sites, ++sites.switchovers);
  await first.client.put("switched", "value");
  return sites;
}

/** Requests a switchover, and checks that both members then have the roles that `sites.switchovers` implies. */
async function switchOver(sites: Sites, number: number): Promise<void> {
  const { client } = sites.cluster.member(0);
  await waitUntil("the cluster accepts the switchover", () => client.call(Membership.method.switchover, { number }));
  await expectRoles(sites);
}

async function expectRoles({ cluster, switchovers }: Sites): Promise<void> {
  const voter = cluster.member(switchovers % 2);
  const roles = Object.fromEntries(cluster.members.map((member) => [member.name, member !== voter]));
  for (const { client } of cluster.members) {
    const listed = async () => (await client.members()).members.map(({ name, isLearner }) => [name, isLearner]);
    await expect.poll(async () => Object.fromEntries(await listed())).toEqual(roles);
  }
  expect((await agreedLeader(cluster.members)).name).toBe(voter.name);
}

/**
 * Restarts some members with the current build. Checks that the sites keep their contents, their roles and the number of
 * the last switchover, and that they replicate writes in both directions.
 */
async function expectSitesResume(
  sites: Sites,
  members: readonly ClusterMember[],
  stopMethod: "stop" | "kill",
): Promise<void> {
  const { cluster } = sites;
  const readAll = () => Promise.all(cluster.members.map(({ client }) => readContents(client)));
  const [contents] = await readAll();
  await Promise.all(members.map((member) => member[stopMethod]()));
  for (const member of members) {
    expect(layoutOf(member).format).toBe("3\n");
    member.useProgram(etcdOf(repositoryRoot).command[0]);
  }
  await cluster.start();
  await expectRoles(sites);
  expect(await readAll()).toEqual([contents, contents]);
  // A repeated number must change nothing.
  await switchOver(sites, sites.switchovers);
  for (const standby of cluster.members.toReversed()) {
    await switchOver(sites, ++sites.switchovers);
    await standby.client.put(`after-${String(sites.switchovers)}`, "value");
    const [first, second] = await readAll();
    expect(second).toEqual(first);
  }
}

async function writeMegabytes({ client }: ClusterMember, prefix: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++)
    await client.call(
      KV.method.put,
      { key: bytes(`${prefix}-large/${String(i)}`), value: Buffer.alloc(1_000_000, i) },
      60_000,
    );
}

function retainedSegments({ dataDir }: ClusterMember): readonly string[] {
  return filesEndingWith(join(dataDir, "member/wal"), ".wal.retained");
}

/** A member that installs a snapshot gets a new one of these folders. */
function storeFolders({ dataDir }: ClusterMember): readonly string[] {
  return filesEndingWith(join(dataDir, "member"), "kvorum.json")
    .map((file) => basename(dirname(file)))
    .filter((name) => /^store-[0-9a-f]{16}$/.test(name));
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
  const targetID = (await sender.client.status()).header?.memberId;
  await (await cluster.leader()).client.call(Maintenance.method.moveLeader, { targetID });
  await receiver.stop();
  const storesBefore = storeFolders(receiver);
  await writeSample(sender.client, `${sender.name}-${receiver.name}`);
  await cluster.start();
  await expect
    .poll(() => storesBefore.includes(storeFolders(receiver).toSorted().at(-1)), { timeout: 60_000 })
    .toBe(false);
  expect((await cluster.leader()).name).toBe(sender.name);
}
