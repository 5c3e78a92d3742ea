import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { repositoryRoot } from "../../tools/repository-root.ts";
import { atEnd } from "../support/harness/lifetime.ts";
import { Cluster } from "../support/members/cluster.ts";
import { serverBinary } from "../support/members/server-binary.ts";

// Only root can give files to another user.
test("etcdutl as root leaves all files of a data directory to their owner", async () => {
  const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 1 });
  atEnd(() => cluster.destroy());
  await cluster.start();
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
