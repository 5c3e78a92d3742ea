import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, copyFileSync, mkdirSync, statfsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import {
  convertBack,
  etcdOf,
  KVORUM,
  stateOf,
  writeSample,
} from "#/test/external/server/member/conversion/converted-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { startServer } from "#/test/support/members/start-members.ts";

test.each([
  ["`member` belongs to root", "chown -R 65532:65532 . && chown 0 member"],
  ["Kvorum ran as root, and a group shares `member`", "chgrp 65532 . member"],
  ["`snap` is a link", "mv member/snap elsewhere && ln -s ../elsewhere member/snap && chown -R 65532:65532 ."],
])("etcd's user can start after root has gone back, if %s", async (_, change) => {
  const [dataDir, etcd] = [tempFolder(), join(tempFolder(), "etcd")];
  await (await startServer(KVORUM, dataDir, ["--compatibility=3.6"])).stop();
  execFileSync("sh", ["-c", `${change} && chmod 770 . member`], { cwd: dataDir });
  convertBack(dataDir);
  copyFileSync(etcdOf("3.6"), etcd);
  chmodSync(join(etcd, ".."), 0o755);
  const asUser = ["setpriv", "--reuid=65532", "--regid=65532", "--clear-groups", etcd];
  const returned = await startServer(asUser, dataDir);
  writeSample(returned, "etcd");
  expect((await stateOf(returned)).revision).toBe(4n);
});

test("etcd starts and writes if the disk has just the space that the way back has asked for", async () => {
  const disk = tempFolder();
  const dataDir = join(disk, "data");
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=100m", "tmpfs", disk]);
  onTestFinished(() => void execFileSync("umount", ["--lazy", disk]));
  await (await startServer(KVORUM, dataDir, ["--compatibility=3.6"])).stop();
  const neededMib = Number(
    /needs (\d+) MiB/.exec(kvorumTool("etcdutl", "convert-to-etcd", "--data-dir", dataDir).stderr)[1],
  );
  const { blocks, bfree, bsize } = statfsSync(disk);
  execFileSync("mount", ["-o", `remount,size=${(blocks - bfree) * bsize + (neededMib + 1) * 1024 * 1024}`, disk]);
  convertBack(dataDir);
  const etcd = await startServer([etcdOf("3.6")], dataDir);
  writeSample(etcd, "etcd");
  await expect.poll(() => statSync(join(dataDir, "member/wal/0.tmp")).size).toBe(64_000_000);
  await etcd.stop();
});

test("the check and the start accept a --wal-dir with another user's lost+found", async () => {
  const [dataDir, walDir] = [tempFolder(), join(tempFolder(), "wal")];
  const flags = [`--wal-dir=${walDir}`];
  await (await startServer([etcdOf("3.6")], dataDir, flags)).stop();
  // Without root's privileges, only the checkout's owner may be able to read it, as in a home folder of mode 750.
  const { uid, gid } = statSync(repositoryRoot);
  execFileSync("chown", ["-R", `${uid}:${gid}`, dataDir, dirname(walDir)]);
  mkdirSync(join(walDir, "lost+found"), 0o700);
  chownSync(join(walDir, "lost+found"), 65_532, 65_532);
  const unprivileged = [
    `--reuid=${uid}`,
    `--regid=${gid}`,
    "--clear-groups",
    "--bounding-set=-dac_override,-dac_read_search",
    ...KVORUM,
  ];
  const check = [...unprivileged, "--check-data-dir", `--data-dir=${dataDir}`, ...flags];
  expect(execFileSync("setpriv", check, { encoding: "utf8" })).toMatch(/\naccepted\n$/);
  writeSample(await startServer(["setpriv", ...unprivileged], dataDir, flags), "kvorum");
});
