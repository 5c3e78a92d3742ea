import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { filesEndingWith } from "#/test/support/storage/damaged-files.ts";
import { startBuiltMember } from "#/test/integration/promises/members.ts";
import { writeSample } from "#/test/integration/promises/sample-data.ts";

const cut = (file) => truncateSync(file, 100);

function restore(source, ...flags) {
  const folder = tempFolder();
  const args = ["snapshot", "restore", source, `--data-dir=${join(folder, "data")}`, ...flags];
  return { folder, ...spawnSync(join(repositoryRoot, "dist/bin/etcdutl"), args, { encoding: "utf8" }) };
}

/** Returns a stopped member whose store has a table, a log and a value file. */
async function stoppedMember() {
  const folder = tempFolder();
  const first = await startBuiltMember(repositoryRoot, folder, "--bcrypt-cost=4");
  await writeSample(first.client, "first");
  await first.stop();
  const member = await startBuiltMember(repositoryRoot, folder, "--bcrypt-cost=4");
  await writeSample(member.client, "second");
  const { hash } = await member.client.hashKv(0n);
  await member.stop();
  return { dataDir: member.dataDir, hash };
}

test("the backup scripts of etcd copy the store, which restores with --skip-hash-check and stays unchanged", async () => {
  const { dataDir, hash } = await stoppedMember();
  const backup = tempFolder();
  execFileSync("cp", ["-a", join(dataDir, "member/snap/db"), join(backup, "snapshot.db")]);
  execFileSync("tar", ["-cf", join(backup, "snap.tar"), "-C", join(dataDir, "member"), "snap"]);
  execFileSync("tar", ["-xf", join(backup, "snap.tar"), "-C", backup]);
  const archive = () => execFileSync("tar", ["-c", "-C", backup, "snapshot.db", "snap"], { maxBuffer: 1 << 28 });
  const before = archive();
  expect(restore(join(backup, "snapshot.db")).stderr).toContain("snapshot missing hash but --skip-hash-check=false");
  for (const command of [["hashkv"], ["snapshot", "status"]]) {
    const { stderr } = spawnSync(join(repositoryRoot, "dist/bin/etcdutl"), [...command, join(backup, "snapshot.db")]);
    expect(String(stderr)).toContain("--skip-hash-check --data-dir NEW");
  }
  for (const source of ["snapshot.db", "snap/db", "snap"]) {
    const { folder, status, stderr } = restore(join(backup, source), "--skip-hash-check");
    expect(status, stderr).toBe(0);
    const member = await startBuiltMember(repositoryRoot, folder);
    expect(await member.client.hashKv(0n)).toMatchObject({ hash });
    await member.stop();
  }
  expect(archive().equals(before)).toBe(true);
});

test("a torn copy is refused, and leaves no data directory", async () => {
  const { dataDir } = await stoppedMember();
  for (const [suffix, tear] of [
    [".ldb", rmSync],
    [".ldb", cut],
    [".log", rmSync],
    [".val", rmSync],
    [".val", cut],
    ["CURRENT", rmSync],
  ]) {
    const copy = join(tempFolder(), "db");
    execFileSync("cp", ["-a", join(dataDir, "member/snap/db"), copy]);
    tear(filesEndingWith(copy, suffix)[0]);
    const { folder, status, stderr } = restore(copy, "--skip-hash-check");
    expect([status, existsSync(join(folder, "data"))], suffix).toEqual([1, false]);
    expect(stderr).toContain("is an incomplete or damaged copy of a store");
  }
});

test("a copy whose value file is older than its log restores the state of that file", async () => {
  const member = await startBuiltMember(repositoryRoot, tempFolder());
  const flushedHash = async (key) =>
    member.client.put(key, "value").then(async () => (await member.client.hashKv(0n)).hash);
  const hash = await flushedHash("first");
  const [file] = filesEndingWith(member.dataDir, ".val");
  const { size } = statSync(file);
  for (const key of ["second", "third"]) await flushedHash(key);
  await member.stop();
  truncateSync(file, size + 1);
  expect(restore(join(member.dataDir, "member/snap/db"), "--skip-hash-check").status).toBe(1);
  truncateSync(file, size);
  const { folder, status, stderr } = restore(join(member.dataDir, "member/snap/db"), "--skip-hash-check");
  expect(status, stderr).toBe(0);
  expect(await (await startBuiltMember(repositoryRoot, folder)).client.hashKv(0n)).toMatchObject({ hash });
});

test("a file backup whose value file is older than its log starts and restores with every write of its WAL", async () => {
  const member = await startBuiltMember(repositoryRoot, tempFolder());
  const putAndFlush = (key) => member.client.put(key, "value").then(() => member.client.hashKv(0n));
  await putAndFlush("first");
  const { size } = statSync(filesEndingWith(member.dataDir, ".val")[0]);
  await putAndFlush("second");
  const { hash } = await putAndFlush("third");
  await member.kill();
  const backUp = () => {
    const folder = tempFolder();
    execFileSync("cp", ["-a", member.dataDir, join(folder, "data")]);
    truncateSync(filesEndingWith(folder, ".val")[0], size);
    return folder;
  };
  const restored = restore(join(backUp(), "data"));
  expect(restored.status, restored.stderr).toBe(0);
  for (const folder of [backUp(), restored.folder])
    expect(await (await startBuiltMember(repositoryRoot, folder)).client.hashKv(0n)).toMatchObject({ hash });

  // Without the WAL, the later batches are all that tells a salvage what is lost.
  const withoutWal = join(backUp(), "data");
  rmSync(join(withoutWal, "member/wal"), { recursive: true });
  expect(restore(withoutWal, "--skip-hash-check").stderr).toContain("--salvage");
});
