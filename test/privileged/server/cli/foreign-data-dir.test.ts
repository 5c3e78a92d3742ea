import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { newestStoreFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { ageStore } from "#/test/support/storage/aged-store.ts";

// Only root can give files to another user.
test("etcdutl as root leaves all files of a data directory to their owner", async () => {
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1 });
  const member = cluster.member(0);
  const { dataDir, folder } = member;
  await member.client.put("key", "value");
  await member.stop();
  execFileSync("chown", ["-R", "12345:23456", dataDir]);
  for (const args of [
    ["hashkv", dataDir],
    ["defrag", "--data-dir", dataDir],
    ["snapshot", "restore", dataDir, "--data-dir", join(folder, "restored")],
  ]) {
    execFileSync(join(repositoryRoot, "dist/bin/etcdutl"), args, { stdio: "pipe" });
    expect(String(execFileSync("find", [dataDir, "!", "-uid", "12345", "-o", "!", "-gid", "23456"]))).toBe("");
  }
});

test("etcdutl as root, killed while it rewrites a MANIFEST, leaves a folder that the owner can delete", async () => {
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1 });
  const { dataDir } = cluster.member(0);
  await cluster.member(0).stop();
  const storeFolder = must(await newestStoreFolder(nodeDisk, dataFolder(dataDir, undefined)));
  await ageStore(storeFolder, 200 * 1024 * 1024);
  execFileSync("chown", ["-R", "12345:23456", dataDir]);
  const command = spawn(join(repositoryRoot, "dist/bin/etcdutl"), ["defrag", "--data-dir", dataDir]);
  const scratch = join(storeFolder, "rewrite-lock");
  await expect.poll(() => existsSync(join(scratch, "CURRENT"))).toBe(true);
  command.kill("SIGKILL");
  await once(command, "exit");
  expect(statSync(scratch).uid).toBe(12345);
});
