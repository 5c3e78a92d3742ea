import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { manifestKey } from "../../operator/types/backup/backup-layout.ts";
import { hexId } from "../../server/base/ids.ts";
import { Cluster as ClusterService, KV } from "../../server/proto/gen/rpc_pb.js";
import { kubernetesBinary } from "../../tools/kubernetes/binaries.ts";
import { repositoryRoot } from "../../tools/repository-root.ts";
import { Cluster, type ClusterMember } from "../support/members/cluster.ts";
import { makeLeader } from "../support/members/leadership.ts";
import { asEtcd36, serverBinary } from "../support/members/server-binary.ts";
import { ManualOperator } from "../support/operator/manual-operator.ts";
import { atEnd } from "../support/harness/lifetime.ts";
import { tempFolder } from "../support/harness/temp-folder.ts";
import { ensureReleaseBuilt, releaseFolder } from "../integration/promises/built-release.ts";
import { layoutOf } from "../integration/promises/data-layout.ts";
import { listInterfaces } from "../integration/promises/interfaces.ts";
import { CLUSTER_UID, bootstrapPod, killAtEnd, podCluster, startBuiltMember } from "../integration/promises/members.ts";
import { runUnderPolicy } from "../integration/promises/policy-sample.ts";
import {
  formatInterfaces,
  PROMISED_INTERFACES_PATH,
  promisedInterfaces,
} from "../integration/promises/promised-interfaces.ts";
import { RELEASES, type Release } from "../integration/promises/releases.ts";
import { readContents, EVERY_KEY, writeSample } from "../integration/promises/sample-data.ts";

/**
 * These tests build every release, and run it on the same data as the current build. Run them with `npm run verify --
 * promises`.
 */

const BUILD_TIMEOUT_MS = 30 * 60_000;
/** The snapshot count is low enough that the Raft log is compacted while the sample data is written. */
const FLAGS = ["--snapshot-count=40", "--snapshot-catchup-entries=10", "--bcrypt-cost=4"];

function run(root: string, program: string, ...args: readonly string[]): string {
  return execFileSync(join(root, "dist/bin", program), args, { encoding: "utf8", stdio: "pipe" });
}

/** Starts the current build on the folder, and checks that it has the expected contents and accepts writes. */
async function expectOpens(folder: string, expected: unknown, ...flags: string[]): Promise<void> {
  const member = await startBuiltMember(repositoryRoot, folder, ...FLAGS, ...flags);
  expect(await readContents(member.client)).toEqual(expected);
  await writeSample(member.client, `after-${String(member.pid)}`);
  await member.stop();
}

async function startMemberWithSample(
  root: string,
  folder: string,
  ...flags: string[]
): Promise<[ClusterMember, unknown]> {
  const member = await startBuiltMember(root, folder, ...FLAGS, ...flags);
  await writeSample(member.client, "before");
  return [member, await readContents(member.client)];
}

/** Backs up a member with the build `writer`, and checks that the current build verifies and restores that backup. */
async function expectBackupRestores(
  writer: string,
  member: ClusterMember,
  expected: unknown,
  ...uploadFlags: string[]
): Promise<{ store: string; key: string; verified: string }> {
  const [store, fetched] = [tempFolder(), tempFolder()];
  const key = "ns/x/uid/nightly/snapshot.db";
  const job = [`--store=file://${store}`, `--key=${key}`, `--result-file=${join(store, "result")}`];
  const clusterId = hexId((await member.client.status()).header?.clusterId ?? 0n);
  const source = [`--endpoint=${member.clientUrl}`, `--peer-port=${new URL(member.peerUrl).port}`];
  const names = ["--backup=nightly", "--cluster-uid=uid", `--cluster-id=${clusterId}`];
  run(writer, "kvorum-operator", "backup-upload", ...job, ...source, ...names, ...uploadFlags);
  const verified = run(repositoryRoot, "kvorum-operator", "backup-verify", ...job);
  expect(verified).toContain('"ok":true');
  const pod = ["--pod=x-0", "--seed-pod=x-0", "--peer-host-suffix=localhost", `--cluster-uid=${CLUSTER_UID}`];
  run(repositoryRoot, "kvorum-operator", "restore-fetch", ...job, ...pod, `--data-dir=${join(fetched, "data")}`);
  await expectOpens(fetched, expected);
  return { store, key, verified };
}

/** Defines the tests that check that the current build opens a release's data, in the newest format of that release. */
function defineDataCompatibilityTests(release: Release): void {
  const released = releaseFolder(release);

  test.each([
    ["after a clean stop", "stop", false],
    ["after a crash", "kill", false],
    ["with a separate WAL folder", "stop", true],
  ] as const)("a data directory can be opened %s", async (_, stopMethod, hasWalFolder) => {
    const folder = tempFolder();
    const flags = hasWalFolder ? [`--wal-dir=${join(folder, "wal")}`] : [];
    const [member, written] = await startMemberWithSample(released, folder, ...flags);
    await member[stopMethod]();
    if (release.hasValueFiles && stopMethod === "stop")
      expect(layoutOf(member)).toEqual({ format: "2\n", hasValueFiles: true });
    await expectOpens(folder, written, ...flags);
  });

  test("a recreated pod starts on the existing volume without a new permit from the operator", async () => {
    const operator = new ManualOperator(CLUSTER_UID, () => []);
    const pod = await bootstrapPod(released, operator);
    await writeSample(pod.server.client, "before");
    const written = await readContents(pod.server.client);
    await pod.server.stop();
    const next = pod.recreated({ uid: "second", cluster: podCluster(repositoryRoot, operator) });
    killAtEnd(next.server);
    await (await next.start()).reaches("Running");
    expect(await readContents(next.server.client)).toEqual(written);
  });

  test("a backup passes verification, and the data directories restored from it can be opened", async () => {
    const [member, written] = await startMemberWithSample(released, tempFolder());
    const { store, key } = await expectBackupRestores(released, member, written);
    const restored = tempFolder();
    run(released, "etcdutl", "snapshot", "restore", join(store, key), `--data-dir=${join(restored, "data")}`);
    await expectOpens(restored, written);
  });

  if (release.compressesBackups)
    test("a compressed backup with a manifest of format 2 passes verification, and can be restored", async () => {
      const [member, written] = await startMemberWithSample(released, tempFolder());
      const backup = await expectBackupRestores(released, member, written, "--compression=zstd");
      const text = readFileSync(join(backup.store, manifestKey(backup.key)), "utf8");
      const manifest = JSON.parse(text) as Record<string, unknown>;
      expect(manifest).toMatchObject({ formatVersion: 2, compression: "zstd" });
      // A verification reports the cluster ID only if it has read the manifest.
      const { clusterID, sha256, sizeBytes, uncompressedBytes, revision, hashKV } = manifest;
      const result: unknown = JSON.parse(backup.verified.split("\n").find((line) => line.includes('"ok":true')));
      expect(result).toMatchObject({ clusterID, sha256, sizeBytes, uncompressedBytes, revision, hashKV });
    });
}

async function expectArchiveRebuilds(writer: string, reader: string): Promise<void> {
  const member = await startBuiltMember(writer, tempFolder(), ...FLAGS);
  const [store, restored] = [tempFolder(), tempFolder()];
  const clusterId = hexId((await member.client.status()).header?.clusterId ?? 0n);
  const common = [`--store=file://${store}`, "--cluster-uid=uid", `--cluster-id=${clusterId}`];
  const settings = ["--namespace=ns", "--cluster=x", "--period=1s", "--keep=1h", "--port=0"];
  const args = ["archive", ...common, ...settings, `--endpoint=${member.clientUrl}`];
  const archiver = spawn(join(writer, "dist/bin/kvorum-operator"), args, { stdio: "ignore" });
  atEnd(() => archiver.kill("SIGKILL"));
  const hasSegment = (part: string) =>
    readdirSync(store, { recursive: true }).some((name) => name.includes(part) && name.endsWith(".seg"));
  await expect.poll(() => hasSegment(""), { timeout: 60_000 }).toBe(true);
  const upload = (root: string, key: string, ...source: string[]) =>
    run(
      root,
      "kvorum-operator",
      "backup-upload",
      ...common,
      `--key=${key}`,
      `--backup=${key.split("/")[3]}`,
      `--result-file=${join(restored, "result")}`,
      ...source,
    );
  upload(
    writer,
    "ns/x/uid/base/snapshot.db",
    `--endpoint=${member.clientUrl}`,
    `--peer-port=${new URL(member.peerUrl).port}`,
  );
  await writeSample(member.client, "archived");
  const { header, kvs } = await member.client.call(KV.method.range, EVERY_KEY);
  await expect.poll(() => hasSegment(`-${String(header.revision).padStart(16, "0")}-`), { timeout: 60_000 }).toBe(true);
  archiver.kill();
  await once(archiver, "exit");
  const key = "ns/x/from-archive/rebuilt/snapshot.db";
  upload(reader, key, "--from-archive={}", "--cluster-uid=from-archive");
  run(reader, "etcdutl", "snapshot", "restore", join(store, key), `--data-dir=${join(restored, "data")}`);
  const copy = await startBuiltMember(reader, restored, ...FLAGS);
  expect((await copy.client.call(KV.method.range, EVERY_KEY)).kvs).toEqual(kvs);
}

/** Asks the one upgraded member of three to remove another, which takes a joint change and the third member's vote. */
async function expectJointChangeCompletes(released: string, isLedByRelease: boolean): Promise<void> {
  const old = serverBinary(join(released, "dist/bin/etcd"));
  const cluster = await Cluster.create({
    binary: asEtcd36(serverBinary("kvorum")),
    firstBinaries: [old, old],
    size: 3,
    flags: ["--strict-reconfig-check=false"],
  });
  atEnd(() => cluster.destroy());
  await cluster.start();
  const [removed, kept, upgraded] = cluster.members;
  await makeLeader(cluster.members, isLedByRelease ? kept : upgraded);
  const ID = (await removed.client.status()).header?.memberId;
  await upgraded.client.call(ClusterService.method.memberRemove, { ID });
  await kept.client.put("after", "the change");
  expect((await kept.client.members()).members).toHaveLength(2);
  expect(upgraded.lineWith('"voters-outgoing":["')).toBeDefined();
}

describe.each(RELEASES)("release $name", (release) => {
  const [released, current] = [(): string => releaseFolder(release), (): string => repositoryRoot];
  beforeAll(() => ensureReleaseBuilt(release), BUILD_TIMEOUT_MS);

  test("the release's interfaces match the committed list", async () => {
    const interfaces = new Map(promisedInterfaces()).set(release.name, await listInterfaces(released()));
    await expect(formatInterfaces(interfaces)).toMatchFileSnapshot(PROMISED_INTERFACES_PATH);
  });

  test("the current chart renders with the release's values", () => {
    const values = `--values=${join(released(), "charts/kvorum/values.yaml")}`;
    const args = ["template", "kvorum", join(current(), "charts/kvorum"), "--kube-version=1.34.0", values];
    expect(execFileSync(kubernetesBinary("helm"), args, { encoding: "utf8", maxBuffer: 1 << 26 })).toContain(
      "kind: Deployment",
    );
  });

  test.each([
    ["the release", true],
    ["the current build", false],
  ])("a joint change completes during a rolling upgrade, while %s leads", (_, isLedByRelease) =>
    expectJointChangeCompletes(released(), isLedByRelease),
  );

  describe("data written by the release, opened by the current build", () => defineDataCompatibilityTests(release));
  if (release.hasArchive) {
    test("the current build rebuilds a backup from an archive that the release wrote", () =>
      expectArchiveRebuilds(released(), current()));
    test("the release rebuilds a backup from an archive that the current build wrote", () =>
      expectArchiveRebuilds(current(), released()));
  }
  if (release.hasPolicy)
    test("a policy file of the release causes the same refusals and audit lines in the current build", async () => {
      const expected = await runUnderPolicy(released());
      expect(expected.refusals).toHaveLength(3);
      expect(new Set(expected.lines.map(({ result }) => result))).toEqual(
        new Set(["OK", "Unchanged", "Denied", "Failed"]),
      );
      // A line may gain fields.
      expect(await runUnderPolicy(current())).toMatchObject(expected);
    });
});
