import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { etcdBinary, run } from "#/test/support/members/etcd-binaries.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { startEtcd, startServer } from "#/test/support/members/start-members.ts";
import { convertBack, etcdOf, KVORUM, versionsOf, writeSample } from "./converted-member.ts";

const KVORUM_36 = [...KVORUM, "--compatibility=3.6"];
const MIB = 1024 * 1024;

function refusalOf(dataDir: string, ...flags: readonly string[]): string {
  const { status, stderr } = kvorumTool("etcdutl", "convert-to-etcd", "--data-dir", dataDir, ...flags);
  expect(status).toBe(1);
  expect(readdirSync(join(dataDir, "member"))).toContain("format");
  return stderr;
}

test("the way back is refused for an etcd that would not start or accept writes, and its advice works", async () => {
  const dataDir = tempFolder();
  const kvorum = await startServer(KVORUM_36, dataDir);
  const client = new EtcdClient(kvorum.clientUrl);
  for (let i = 0; i < 60; i++)
    await client.call(KV.method.put, {
      key: bytes(i % 4 === 0 ? "replaced" : `k${i}`),
      value: new Uint8Array(100_000),
    });
  client.close();
  await expect.poll(() => versionsOf(kvorum)).toBe("3.6 3.6");
  await kvorum.stop();
  expect(refusalOf(dataDir, "--etcd-version=3.5.21-0")).toContain('"etcdctl downgrade enable 3.5"');
  expect(refusalOf(dataDir, "--etcd-version=v3.8.0")).toContain("go back to etcd 3.6");
  expect(refusalOf(dataDir, "--etcd-version=latest")).toContain("such as 3.5");
  const needed = Number(/at least (\d+)/.exec(refusalOf(dataDir, `--quota-backend-bytes=${2 * MIB}`))[1]);
  convertBack(dataDir, `--quota-backend-bytes=${needed}`, "--etcd-version=3.7");
  const etcd = await startServer([etcdOf("3.7")], dataDir, [`--quota-backend-bytes=${needed}`]);
  etcd.etcdctl("compact", "--physical", "61");
  writeSample(etcd, "etcd");
});

test("without those flags, the way back says what etcd needs", async () => {
  const dataDir = tempFolder();
  const kvorum = await startServer(KVORUM_36, dataDir, ["--quota-backend-bytes=1000"]);
  expect(() => kvorum.etcdctl("put", "key", "x".repeat(2000))).toThrow();
  await expect.poll(() => kvorum.etcdctl("alarm", "list")).toContain("NOSPACE");
  await kvorum.stop();
  expect(convertBack(dataDir)).toMatch(/downgrade enable 3\.5.*quota-backend-bytes of at least \d+.*alarm disarm/s);
});

test("etcd's etcdutl restores after a kill and `rm -rf member`, and Kvorum's keeps the version", async () => {
  const [dataDir, file] = [tempFolder(), join(tempFolder(), "backup.db")];
  const etcd = await startEtcd(dataDir);
  await expect.poll(() => versionsOf(etcd)).toBe("3.6 3.6");
  await etcd.stop();
  // An older release has left its lock.
  mkdirSync(join(dataDir, "lock"));
  const restores = [
    () => run(etcdBinary("etcdutl"), ["snapshot", "restore", file, "--data-dir", dataDir]),
    () =>
      expect(kvorumTool("etcdutl", "snapshot", "restore", file, "--data-dir", dataDir).stderr).toContain("mode 3.6"),
    () => expect(convertBack(dataDir)).toContain("Start etcd 3.6"),
  ];
  for (const restore of restores) {
    const kvorum = await startServer(KVORUM, dataDir);
    await expect.poll(() => versionsOf(kvorum)).toBe("3.6 3.6");
    kvorum.etcdctl("snapshot", "save", file);
    await kvorum.kill();
    if (restore !== restores.at(-1)) rmSync(join(dataDir, "member"), { recursive: true });
    restore();
  }
});
