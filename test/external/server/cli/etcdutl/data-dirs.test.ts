import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import { runKvorumTool, runEtcdTool } from "./both-tools.ts";

/** Each server with its own etcdutl. */
const IMPLEMENTATIONS = [
  [startKvorum, runKvorumTool],
  [startEtcd, runEtcdTool],
] as const;

/** Writes a large amount of data, and then deletes and compacts nearly all of it. */
async function fillAndCompact(endpoint: string): Promise<void> {
  const client = new Client({ endpoints: [endpoint] });
  const value = Buffer.alloc(100_000, "v");
  for (let i = 0; i < 150; i++) await client.kv.put({ key: Buffer.from(`big/${i % 5}`), value });
  const { header } = await client.kv.deleteRange({ key: Buffer.from("big/"), rangeEnd: Buffer.from("big0") });
  await client.kv.put({ key: Buffer.from("small"), value: Buffer.from("left") });
  await client.kv.compact({ revision: header?.revision ?? 0n, physical: true });
  client.close();
}

async function readHashAndSize(endpoint: string) {
  const client = new Client({ endpoints: [endpoint] });
  const { hash, hashRevision, compactRevision } = await client.maintenance.hashKV({});
  const { dbSize, dbSizeInUse } = await client.maintenance.status({});
  client.close();
  return { hash: { hash, hashRevision, compactRevision }, dbSize: Number(dbSize), dbSizeInUse: Number(dbSizeInUse) };
}

test("defrag shrinks a stopped member's database without changing its hash, as in etcd", async () => {
  for (const [start, tool] of IMPLEMENTATIONS) {
    const dataDir = tempFolder();
    const member = await start(dataDir);
    await fillAndCompact(member.clientUrl);
    const before = await readHashAndSize(member.clientUrl);
    expect(before.dbSize).toBeGreaterThan(5_000_000);
    await member.stop();
    const outcome = tool("defrag", "--data-dir", dataDir);
    expect(outcome).toMatchObject({ status: 0, stdout: "" });
    expect(outcome.messages).toEqual(["defragmenting", "finished defragmenting directory"]);
    const restarted = await start(dataDir);
    const after = await readHashAndSize(restarted.clientUrl);
    expect(after.hash).toEqual(before.hash);
    expect(after.dbSize).toBeLessThan(200_000);
    await restarted.stop();
  }
});

test("defrag and migrate reject the data directory of a running member with a one-line error, and do not disturb the member", async () => {
  const dataDir = tempFolder();
  const member = await startKvorum(dataDir);
  const inUse = `data directory ${dataDir} is in use by a running member`;
  expect(runKvorumTool("--timeout", "1ms", "defrag", "--data-dir", dataDir)).toMatchObject({
    status: 1,
    error: `Error: Failed to defragment etcd data[${dataDir}] (${inUse}: stop the member, or defragment it online with "etcdctl defrag")`,
  });
  expect(runKvorumTool("migrate", "--data-dir", dataDir, "--target-version", "3.5", "--timeout=1ms")).toMatchObject({
    status: 1,
    error: `Error: ${inUse}: stop the member first`,
  });
  expect(member.etcdctl("put", "still", "there").trim()).toBe("OK");
});

test("a command waits for a member that stops within the timeout", async () => {
  const dataDir = tempFolder();
  const member = await startKvorum(dataDir);
  const main = join(import.meta.dirname, "../../../../../server/cli/etcdutl-main.ts");
  const tool = spawn(process.execPath, [main, "defrag", "--data-dir", dataDir, "--timeout=0"], { stdio: "ignore" });
  onTestFinished(() => void tool.kill());
  const exited = once(tool, "exit");
  // This second command starts after the first. By the time it times out, the first command is already waiting for the
  // lock.
  expect(runKvorumTool("defrag", "--data-dir", dataDir, "--timeout=500ms").error).toContain("in use");
  expect(tool.exitCode).toBeNull();
  await member.stop();
  expect(await exited).toEqual([0, null]);
});

test("rejects a data directory that etcd wrote, and explains why", async () => {
  const dataDir = tempFolder();
  const etcd = await startEtcd(dataDir);
  await etcd.stop();
  const { status, error } = runKvorumTool("migrate", "--data-dir", dataDir, "--target-version", "3.5");
  expect(status).toBe(1);
  expect(error).toBe(
    `Error: data directory ${dataDir} was written by etcd, not by Kvorum: use the etcdutl of that etcd release, ` +
      `or run "snapshot restore" with --skip-hash-check on the file ${dataDir}/member/snap/db`,
  );
});

test("migrate converts a data directory from 3.6 to 3.5 and back, and rejects the same migrations as etcd with the same messages", async () => {
  const [kvorumDataDir, etcdDataDir] = [tempFolder(), tempFolder()];
  for (const [start, dataDir] of [
    [startKvorum, kvorumDataDir],
    [startEtcd, etcdDataDir],
  ] as const) {
    const member = await start(dataDir);
    member.etcdctl("put", "a", "1");
    await member.stop();
  }
  const before = runKvorumTool("hashkv", kvorumDataDir);
  const steps = ["3.6", "3.5", "3.5", "3.6", "4.0", "3.5", "3.6"].map((version) => [version]);
  for (const [version = "", ...rest] of [...steps, ["3.8", "--force"], ["3.6"], ["3.5"], ["3.6", "--force"]]) {
    const args = ["--target-version", version, ...rest];
    const outcome = runKvorumTool("migrate", "--data-dir", kvorumDataDir, ...args);
    expect([args, outcome]).toEqual([args, runEtcdTool("migrate", "--data-dir", etcdDataDir, ...args)]);
  }
  // Kvorum's tool also supports 3.7.
  const migrateTo = (version: string) =>
    runKvorumTool("migrate", "--data-dir", kvorumDataDir, "--target-version", version);
  expect(migrateTo("3.9").error).toContain('version "3.8.0" is not supported');
  for (const version of ["3.7", "3.6"]) expect(migrateTo(version).messages).toEqual(["updated storage version"]);
  expect(runKvorumTool("hashkv", kvorumDataDir)).toEqual(before);
});

test("a member that starts with storage version 3.5 upgrades it to 3.6 and keeps its data, as in etcd", async () => {
  for (const [start, tool] of IMPLEMENTATIONS) {
    const dataDir = tempFolder();
    const member = await start(dataDir);
    member.etcdctl("put", "a", "1");
    const before = await readHashAndSize(member.clientUrl);
    await waitForStorageVersion(member.clientUrl, "3.6.0");
    await member.stop();
    expect(tool("migrate", "--data-dir", dataDir, "--target-version", "3.5").status).toBe(0);
    const restarted = await start(dataDir);
    await waitForStorageVersion(restarted.clientUrl, "3.6.0");
    expect(await snapshotVersions(restarted.clientUrl)).toEqual(["3.6.0"]);
    expect(((await (await fetch(`${restarted.clientUrl}/version`)).json()) as { storage: string }).storage).toBe(
      "3.6.0",
    );
    expect((await readHashAndSize(restarted.clientUrl)).hash).toEqual(before.hash);
    expect(restarted.etcdctl("get", "a", "--print-value-only").trim()).toBe("1");
    await restarted.stop();
    expect(tool("migrate", "--data-dir", dataDir, "--target-version", "3.6").messages).toEqual([
      "storage version up-to-date",
    ]);
  }
});

test("during a downgrade to 3.5, the storage version is 3.5 and snapshots carry no version, as in etcd", async () => {
  for (const start of [startKvorum, startEtcd]) {
    const member = await start(tempFolder());
    await waitForStorageVersion(member.clientUrl, "3.6.0");
    member.etcdctl("downgrade", "enable", "3.5");
    await waitForStorageVersion(member.clientUrl, "3.5.0");
    expect(await snapshotVersions(member.clientUrl)).toEqual([""]);
    member.etcdctl("downgrade", "cancel");
    await waitForStorageVersion(member.clientUrl, "3.6.0");
    expect(await snapshotVersions(member.clientUrl)).toEqual(["3.6.0"]);
    await member.stop();
  }
});

test("Kvorum and etcd refuse to start if the storage version is that of a newer release", async () => {
  for (const [start, tool] of IMPLEMENTATIONS) {
    const dataDir = tempFolder();
    const member = await start(dataDir);
    await waitForStorageVersion(member.clientUrl, "3.6.0");
    await member.stop();
    expect(tool("migrate", "--data-dir", dataDir, "--target-version", "3.7", "--force").status).toBe(0);
    await expect(start(dataDir)).rejects.toThrow("default exited");
    expect(tool("migrate", "--data-dir", dataDir, "--target-version", "3.6", "--force").status).toBe(0);
    await (await start(dataDir)).stop();
  }
});

/**
 * Waits until the member reports the given storage version. The member checks every four seconds whether to update its
 * version.
 */
async function waitForStorageVersion(endpoint: string, version: string): Promise<void> {
  const client = new Client({ endpoints: [endpoint] });
  await expect.poll(async () => (await client.maintenance.status({})).storageVersion).toBe(version);
  client.close();
}

/** Returns the distinct versions in the messages of a snapshot stream. */
async function snapshotVersions(endpoint: string): Promise<readonly string[]> {
  const client = new Client({ endpoints: [endpoint] });
  const versions = new Set<string>();
  for await (const { version } of client.maintenance.snapshot({})) versions.add(version);
  client.close();
  return [...versions];
}
