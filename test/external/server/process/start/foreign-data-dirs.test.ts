import { spawnSync } from "node:child_process";
import { readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { etcd37, etcdWithV2 } from "#/tools/programs/etcd-binaries.ts";
import { etcdBinary } from "#/test/support/members/etcd-binaries.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { ANY_PORTS, folderContents, runUntilExit } from "#/test/support/members/refused-start.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { toOlderFormat } from "#/test/support/storage/older-format.ts";

const GET_KEY_ARGS = ["get", "key", "--print-value-only"];

/** Restores with Kvorum's etcdutl and returns the new data directory. */
function restoreToNewDir(source: string, ...flags: readonly string[]): string {
  const dataDir = join(tempFolder(), "data");
  expect(kvorumTool("etcdutl", "snapshot", "restore", source, "--data-dir", dataDir, ...flags).status).toBe(0);
  return dataDir;
}

function listFiles(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" }).toSorted();
}

test("etcd 3.5, 3.6 and 3.7 reject a data directory that Kvorum has used or restored, and leave it unchanged", async () => {
  const [usedDataDir, file] = [tempFolder(), join(tempFolder(), "snapshot.db")];
  const member = await startKvorum(usedDataDir);
  member.etcdctl("put", "key", "ours");
  member.etcdctl("snapshot", "save", file);
  await member.stop();
  for (const dataDir of [usedDataDir, restoreToNewDir(file)]) {
    const before = folderContents(dataDir);
    for (const etcd of [etcdWithV2(), etcdBinary("etcd"), etcd37("etcd")]) {
      const result = spawnSync(etcd, ["--data-dir", dataDir, ...ANY_PORTS], { encoding: "utf8", timeout: 60_000 });
      expect(result.stderr).toContain("member/snap/db: is a directory");
      expect(result.status).toBeGreaterThan(0);
    }
    expect(folderContents(dataDir)).toBe(before);
    expect(statSync(join(dataDir, "member/snap/db")).isFile()).toBe(false);
  }
});

test("Kvorum rejects a data directory from an older Kvorum release after etcd has written to it, and the suggested command recovers the data", async () => {
  const [first, file] = [await startKvorum(tempFolder()), join(tempFolder(), "snapshot.db")];
  first.etcdctl("put", "key", "ours");
  first.etcdctl("snapshot", "save", file);
  const dataDir = restoreToNewDir(file);
  // Simulate an older Kvorum release, which did not create this directory.
  await toOlderFormat(nodeDisk, dataFolder(dataDir, undefined), 1);
  rmSync(join(dataDir, "member/snap/db"), { recursive: true });
  const etcd = await startEtcd(dataDir);
  etcd.etcdctl("put", "key", "theirs");
  await etcd.stop();
  const before = folderContents(dataDir);
  const result = runUntilExit(dataDir, ...ANY_PORTS);
  expect(result.status).toBe(1);
  expect(result.last).toContain("etcd has written to it");
  expect(result.last).toContain(`etcdutl snapshot restore ${dataDir} --skip-hash-check --data-dir NEW`);
  expect(folderContents(dataDir)).toBe(before);
  expect((await startKvorum(restoreToNewDir(dataDir, "--skip-hash-check"))).etcdctl(...GET_KEY_ARGS)).toBe("ours\n");
});

test("with the conversion off, Kvorum creates nothing in etcd's data directory, and the suggested command migrates the data of a stopped etcd", async () => {
  const dataDir = tempFolder();
  const etcd = await startEtcd(dataDir);
  etcd.etcdctl("put", "key", "theirs");
  await etcd.stop();
  const [names, contents] = [listFiles(dataDir), folderContents(dataDir)];
  const result = runUntilExit(
    dataDir,
    ...ANY_PORTS,
    "--convert-etcd-data=false",
    "--listen-client-urls=https://127.0.0.1:0",
    "--auto-tls",
  );
  const database = join(dataDir, "member/snap/db");
  expect(result.status).toBe(1);
  expect(result.last).toContain(`etcdutl snapshot restore ${database} --skip-hash-check`);
  expect(result.last).toMatch(/remove that member and add it again.*cleanly stopped etcd.*new cluster/);
  const migratedDataDir = restoreToNewDir(database, "--skip-hash-check");
  expect([listFiles(dataDir), folderContents(dataDir)]).toEqual([names, contents]);
  expect((await startKvorum(migratedDataDir)).etcdctl(...GET_KEY_ARGS)).toBe("theirs\n");
});
