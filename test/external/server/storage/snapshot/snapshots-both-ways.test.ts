import { join } from "node:path";
import { expect, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { comparableResponse, contentsOf } from "#/test/support/clients/comparable-responses.ts";
import { etcdBinary, run } from "#/test/support/members/etcd-binaries.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { goldenPath } from "#/test/support/harness/golden.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { RandomOperations } from "#/test/support/clients/random-operations.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startEtcd, startKvorum, startServer } from "#/test/support/members/start-members.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { filesEndingWith } from "#/test/support/storage/damaged-files.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/**
 * Runs random operations, saves a snapshot with etcdctl, and returns the file and the cluster's contents at that time.
 */
async function fillAndSave(
  server: ClusterMember,
  seed: number,
  count = 1500,
): Promise<{ readonly file: string; readonly contents: unknown }> {
  const client = new Client({ endpoints: [server.clientUrl] });
  const operations = new RandomOperations(seed);
  for (let i = 0; i < count; i++) {
    const { revision } = await comparableResponse(operations.next(), client);
    if (revision !== undefined) operations.observe(revision);
  }
  const file = join(tempFolder(), "saved.db");
  server.etcdctl("snapshot", "save", file);
  const contents = await contentsOf(client);
  client.close();
  return { file, contents };
}

async function readContents(server: ClusterMember): Promise<unknown> {
  const client = new Client({ endpoints: [server.clientUrl] });
  const contents = await contentsOf(client);
  client.close();
  return contents;
}

/** The peer port of every restored member. It is fixed because a restored data directory is tied to its peer URL. */
const [PEER_PORT = 0] = await freePorts(1);
const PEER_URL = `http://127.0.0.1:${String(PEER_PORT)}`;
const RESTORE_FLAGS = ["--initial-cluster", `default=${PEER_URL}`, "--initial-advertise-peer-urls", PEER_URL];
const START_FLAGS = ["--listen-peer-urls", PEER_URL, ...RESTORE_FLAGS];

test("etcd serves the contents of a Kvorum snapshot", async () => {
  const kvorum = await startKvorum(tempFolder());
  const { file, contents } = await fillAndSave(kvorum, 3);
  const etcdStatus = run(etcdBinary("etcdutl"), ["snapshot", "status", file, "-w", "json"]);
  expect(kvorumTool("etcdutl", "snapshot", "status", file, "-w", "json")).toMatchObject({
    stdout: etcdStatus,
    status: 0,
  });
  const dataDir = join(tempFolder(), "restored");
  run(etcdBinary("etcdutl"), ["snapshot", "restore", file, "--data-dir", dataDir, ...RESTORE_FLAGS]);
  const etcd = await startEtcd(dataDir, ...START_FLAGS);
  expect(await readContents(etcd)).toEqual(contents);
});

test("Kvorum serves the contents of an etcd snapshot, also after a restart", async () => {
  const etcd = await startEtcd(tempFolder());
  const { file, contents } = await fillAndSave(etcd, 4);
  const dataDir = join(tempFolder(), "restored");
  expect(kvorumTool("etcdutl", "snapshot", "restore", file, "--data-dir", dataDir, ...RESTORE_FLAGS).status).toBe(0);
  for (let start = 0; start < 2; start++) {
    const kvorum = await startKvorum(dataDir, ...START_FLAGS);
    expect(await readContents(kvorum)).toEqual(contents);
    await kvorum.stop();
  }
});

// etcd 3.7.4 saved this snapshot after the keys a and b were written.
test("Kvorum in 3.6 mode restores an etcd 3.7 snapshot and reports version 3.6", async () => {
  const dataDir = join(tempFolder(), "restored");
  const file = goldenPath("snapshots/etcd-3.7.db");
  expect(kvorumTool("etcdutl", "snapshot", "restore", file, "--data-dir", dataDir, ...RESTORE_FLAGS).status).toBe(0);
  const kvorum = await startKvorum(dataDir, ...START_FLAGS);
  expect(kvorum.etcdctl("get", "a", "--print-value-only").trim()).toBe("1");
  const version: unknown = await (await fetch(`${kvorum.clientUrl}/version`)).json();
  expect(version).toMatchObject({ etcdcluster: "3.6.0", storage: "3.6.0" });
});

async function startAsVersion37(server: "source-3.7" | "etcd-3.7", dataDir: string): Promise<ClusterMember> {
  const started = await startServer(serverBinary(server).command, dataDir, START_FLAGS);
  const versions = async (): Promise<unknown> => (await fetch(`${started.clientUrl}/version`)).json();
  await expect.poll(versions).toMatchObject({ etcdcluster: "3.7.0", storage: "3.7.0" });
  return started;
}

test("Kvorum in 3.7 mode restores an etcd 3.7 snapshot as version 3.7, and etcd 3.7 serves Kvorum's snapshot", async () => {
  const [kvorumDataDir, etcdDataDir] = [join(tempFolder(), "ours"), join(tempFolder(), "theirs")];
  const golden = goldenPath("snapshots/etcd-3.7.db");
  expect(
    kvorumTool("etcdutl", "snapshot", "restore", golden, "--data-dir", kvorumDataDir, ...RESTORE_FLAGS).status,
  ).toBe(0);
  const kvorum = await startAsVersion37("source-3.7", kvorumDataDir);
  const { file, contents } = await fillAndSave(kvorum, 6, 200);
  await kvorum.stop();
  // etcdutl 3.6 leaves the version unchanged, as etcdutl 3.7 does.
  expect(run(etcdBinary("etcdutl"), ["snapshot", "status", file, "-w", "json"])).toContain('"version":"3.7.0"');
  run(etcdBinary("etcdutl"), ["snapshot", "restore", file, "--data-dir", etcdDataDir, ...RESTORE_FLAGS]);
  expect(await readContents(await startAsVersion37("etcd-3.7", etcdDataDir))).toEqual(contents);
});

test("a restore with a bumped revision gives the same contents with etcd's and Kvorum's etcdutl", async () => {
  const etcd = await startEtcd(tempFolder());
  const { file } = await fillAndSave(etcd, 5);
  const bump = ["--bump-revision", "1000000000", "--mark-compacted"];
  const [etcdDataDir, kvorumDataDir] = [join(tempFolder(), "theirs"), join(tempFolder(), "ours")];
  run(etcdBinary("etcdutl"), ["snapshot", "restore", file, "--data-dir", etcdDataDir, ...RESTORE_FLAGS, ...bump]);
  const restored = kvorumTool(
    "etcdutl",
    "snapshot",
    "restore",
    file,
    "--data-dir",
    kvorumDataDir,
    ...RESTORE_FLAGS,
    ...bump,
  );
  expect(restored.status).toBe(0);
  const etcdMember = await startEtcd(etcdDataDir, ...START_FLAGS);
  const expected = await contentsAfterCompaction(etcdMember);
  await etcdMember.stop();
  expect(await contentsAfterCompaction(await startKvorum(kvorumDataDir, ...START_FLAGS))).toEqual(expected);
});

/**
 * Returns the contents once the hash is stable, because a restored member compacts in the background when it starts.
 */
async function contentsAfterCompaction(server: ClusterMember): Promise<unknown> {
  const client = new Client({ endpoints: [server.clientUrl] });
  const read = { key: Buffer.from("key/"), revision: 5n };
  await expect(client.kv.range(read)).rejects.toThrow("required revision has been compacted");
  await expect
    .poll(async () => (await client.maintenance.hashKV({})).hash === (await hashAfterDelay(client)))
    .toBe(true);
  client.close();
  return readContents(server);
}

async function hashAfterDelay(client: Client): Promise<number> {
  await new Promise((resolve) => setTimeout(resolve, 500));
  return (await client.maintenance.hashKV({})).hash;
}

test("dump-log prints the same requests while an etcd or Kvorum member runs and after it is killed", async () => {
  for (const start of [startEtcd, startKvorum]) {
    const dataDir = tempFolder();
    const server = await start(dataDir);
    for (let i = 0; i < 20; i++) server.etcdctl("put", `k${i}`, "v".repeat(i * 50));
    const running = kvorumTool("kvorum", "dump-log", dataDir);
    expect(running).toMatchObject({ status: 0, stderr: "" });
    const text = kvorumTool("kvorum", "dump-log", dataDir, "--format", "text").stdout;
    for (let i = 0; i < 20; i++) expect(text).toContain(`"key":"k${i}"`);
    await server.kill();
    const stopped = kvorumTool("kvorum", "dump-log", dataDir);
    expect(stopped.bytes.subarray(0, running.bytes.length)).toEqual(running.bytes);
  }
});

// The manual sends the users of etcd-dump-logs here, because that tool begins at a `.snap` file.
test("dump-log reads the WAL of a converted member, also after its first segment is gone", async () => {
  const dataDir = tempFolder();
  const etcd = await startEtcd(dataDir);
  etcd.etcdctl("put", "by-etcd", "v");
  await etcd.stop();
  const member = await startKvorum(dataDir, "--snapshot-count=20");
  const segments = () => filesEndingWith(dataDir, ".wal");
  const expectDumped = async (key: string) => {
    await member.client.put(key, "v");
    const { stdout } = kvorumTool("kvorum", "dump-log", dataDir, "--format", "text");
    expect(stdout.includes(`"key":"${key}"`)).toBe(true);
  };
  await expectDumped("converted");
  const [first] = segments();
  while (segments().length < 2 && segments().includes(first)) await member.client.put("large", "v".repeat(500_000));
  while (segments().includes(first)) await member.client.put("small", "v");
  await expectDumped("released");
});
