import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { usableSavedIndex } from "#/server/storage/backend/saved-index.ts";
import { newestStoreFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { openDiskStore } from "#/server/storage/store/open-store.ts";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { Cluster as ClusterService, KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { describeLargeValues, killWithinRewrite, putLargeValues } from "#/test/support/members/large-entry.ts";
import { startServer } from "#/test/support/members/start-members.ts";
import { ManualOperator } from "#/test/support/operator/manual-operator.ts";
import { Pod } from "#/test/support/operator/pod.ts";
import { reportedMemoryLimit } from "#/test/support/processes/reported-memory-limit.ts";
import { CURRENT_LAYOUT, layoutOf } from "../data-layout.ts";
import { bootstrapPod, CLUSTER_UID, killAtEnd, podCluster, runBuilt, startBuiltMember } from "../members.ts";
import { readContents, SAMPLE_FLAGS, writeSample } from "../sample-data.ts";
import { HERE, type SampleKind } from "../sample.ts";

const DATA = { dataDir: "data" };
const WAL_FLAG = `--wal-dir=${HERE}/second-disk/wal`;

/** A data directory after a clean stop. The build's tools read it as it is, and its member migrates it. */
export const stopped: SampleKind = {
  write: async (root) => stopAndDescribe(await startWithSample(root, HERE)),
  check: (root, expected) => expectMigrates(root, expected, false),
};

export const crashed: SampleKind = {
  write: async (root) => readAndEnd(await startWithSample(root, HERE), "kill"),
  check: (root, contents) => expectOpens(root, HERE, contents),
};

const LARGE_VALUES = 40;

/** The data directory of a member that was killed while it applied an entry with large changes. */
export const crashedInLargeEntry: SampleKind = {
  async write(root) {
    const member = await startServer(
      [...reportedMemoryLimit(256), join(root, "dist/bin/etcd")],
      join(HERE, "data"),
      [],
    );
    await putLargeValues(member, LARGE_VALUES);
    await killWithinRewrite(member, LARGE_VALUES);
    return [LARGE_VALUES, true, 2];
  },
  async check(root, expected) {
    expect(await describeLargeValues(await startBuiltMember(root, HERE))).toEqual(expected);
  },
};

export const separateWal: SampleKind = {
  write: async (root) => readAndEnd(await startWithSample(root, HERE, WAL_FLAG), "stop"),
  check: (root, contents) => expectOpens(root, HERE, contents, WAL_FLAG),
};

/** The data directory of a member whose cluster has had a standby. */
export const formerStandby: SampleKind = {
  async write(root) {
    const old = await startWithSample(root, HERE);
    const { member } = await old.client.call(Membership.method.addStandby, { peerUrls: ["unix://standby:0"] });
    await old.client.call(ClusterService.method.memberRemove, { ID: member.ID });
    return stopAndDescribe(old);
  },
  check: (root, expected) => expectMigrates(root, expected, true),
};

/** A store with a saved key index. A compaction has dropped the 200,000 records that made the member save it. */
export const savedIndex: SampleKind = {
  async write(root) {
    const member = await startWithSample(root, HERE, "--max-txn-ops=1000");
    const success = Array.from({ length: 1000 }, (_, i) => ({
      request: { case: "requestPut", value: { key: bytes(`k${i}`) } },
    }));
    for (let round = 0; round < 200; round++) await member.client.call(KV.method.txn, { success }, 60_000);
    await member.logged('"pages":');
    const { revision } = JSON.parse(must(member.lineWith('"pages":'))) as { readonly revision: number };
    await member.client.call(KV.method.compact, { revision: BigInt(revision), physical: true }, 60_000);
    await member.client.call(Maintenance.method.defragment, {}, 60_000);
    for (let round = 0; round < 20; round++) await member.client.put(`k${round}`, "after the save");
    return { savedRevision: revision, contents: await readAndEnd(member, "stop") };
  },
  async check(root, { savedRevision, contents }) {
    const store = await openDiskStore(must(await newestStoreFolder(nodeDisk, dataFolder("data", undefined))));
    const header = await usableSavedIndex(store);
    await store.close();
    expect(header).toMatchObject({ revision: savedRevision });
    await expectOpens(root, HERE, contents);
  },
};

/** The volume of a pod. A recreated pod starts on it without a new permit from the operator. */
export const podVolume: SampleKind = {
  async write(root) {
    const { server } = await bootstrapPod(root, undefined, HERE);
    await writeSample(server.client, "before");
    return readAndEnd(server, "stop");
  },
  async check(root, contents) {
    const pod = await Pod.create(podCluster(root, new ManualOperator(CLUSTER_UID, () => []), HERE), "x-0", "second");
    killAtEnd(pod.server);
    await (await pod.start()).reaches("Running");
    expect(await readContents(pod.server.client)).toEqual(contents);
  },
};

export async function startWithSample(root: string, folder?: string, ...flags: readonly string[]) {
  const member = await startBuiltMember(root, folder, ...SAMPLE_FLAGS, ...flags);
  await writeSample(member.client, "before");
  return member;
}

/** Returns a member's contents, and ends its process. */
export async function readAndEnd(member: ClusterMember, stopMethod: "stop" | "kill") {
  const contents = await readContents(member.client);
  await member[stopMethod]();
  return contents;
}

/** Starts the build on the folder, and checks that it has the expected contents and accepts writes. */
export async function expectOpens(root: string, folder: string, contents: unknown, ...flags: readonly string[]) {
  const member = await startBuiltMember(root, folder, ...SAMPLE_FLAGS, ...flags);
  expect(await readContents(member.client)).toEqual(contents);
  await writeSample(member.client, "after");
  await member.stop();
}

async function stopAndDescribe(member: ClusterMember) {
  const contents = await readAndEnd(member, "stop");
  const layout = layoutOf(member);
  expect(layout.hasValueFiles).toBe(layout.format !== "1\n");
  return { contents, layout };
}

async function expectMigrates(root: string, { contents, layout }, hadStandby: boolean): Promise<void> {
  const { hash } = contents;
  runBuilt(root, "etcdutl", "defrag", "--data-dir=data");
  expect(runBuilt(root, "etcdutl", "hashkv", "data")).toContain(String(hash));
  const report = runBuilt(root, "etcd", "--check-data-dir", "--data-dir=data");
  expect([layoutOf(DATA), report.includes("migration: from format")]).toEqual([
    layout,
    layout.format !== CURRENT_LAYOUT.format,
  ]);

  const upgraded = await startBuiltMember(root, HERE, ...SAMPLE_FLAGS);
  expect(await upgraded.client.hashKv(0n)).toMatchObject({ hash });
  if (layout.format !== CURRENT_LAYOUT.format) await upgraded.logged("migrated the store");
  await upgraded.client.call(Maintenance.method.defragment, {});
  expect(await readAndEnd(upgraded, "kill")).toEqual(contents);
  expect(layoutOf(DATA)).toEqual(CURRENT_LAYOUT);
  expect(existsSync("data/member/had-standby")).toBe(hadStandby);
  await expectOpens(root, HERE, contents);
}
