import { spawnSync } from "node:child_process";
import { chownSync, cpSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import { etcdutl37 } from "#/tools/programs/etcd-binaries.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { etcdBinary, run } from "#/test/support/members/etcd-binaries.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { ANY_PORTS } from "#/test/support/members/refused-start.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startEtcd, startServer, startCluster } from "#/test/support/members/start-members.ts";
import { serviceManager } from "#/test/support/processes/service-manager.ts";
import { convertBack, etcdOf, KVORUM, stateOf, versionsOf, writeSample } from "./converted-member.ts";

test.each([
  ["3.6", "SIGTERM", "the default WAL directory"],
  ["3.6", "SIGKILL", "--wal-dir"],
  ["3.7", "SIGTERM", "--wal-dir"],
  ["3.7", "SIGKILL", "the default WAL directory"],
] as const)("a member of etcd %s moves to Kvorum and back after %s, with %s", async (release, signal, wal) => {
  const dataDir = tempFolder();
  const walDir = wal === "--wal-dir" ? join(tempFolder(), "wal") : join(dataDir, "member/wal");
  const walFlags = wal === "--wal-dir" ? [`--wal-dir=${walDir}`] : [];
  // The long interval leaves the last writes of a killed member in its WAL.
  const flags = [...walFlags, "--backend-batch-interval=1h"];
  const etcd = await startServer([etcdOf(release)], dataDir, flags);
  await expect.poll(() => versionsOf(etcd)).toBe(`${release} ${release}`);
  writeSample(etcd, "etcd");
  const before = await stateOf(etcd);
  etcd.etcdctl("put", "last", "of etcd");
  etcd.signal(signal);
  await etcd.ended();

  const kvorum = await startServer(KVORUM, dataDir, flags);
  const converted = await stateOf(kvorum);
  expect(converted.keys.at(-1)).toMatch(/^last /);
  expect({ ...converted, keys: converted.keys.slice(0, -1) }).toMatchObject({
    ...before,
    revision: 5n,
    hash: expect.any(Number),
  });
  expect(await versionsOf(kvorum)).toBe(`${release} ${release}`);
  writeSample(kvorum, "kvorum");
  const after = await stateOf(kvorum);
  kvorum.signal(signal);
  await kvorum.ended();
  const refused = spawnSync(etcdOf(release), ["--data-dir", dataDir, ...walFlags, ...ANY_PORTS], {
    encoding: "utf8",
    timeout: 60_000,
  });
  expect(refused.stderr).toContain("member/snap/db: is a directory");

  expect(convertBack(dataDir, ...walFlags)).toContain(`Start etcd ${release}`);
  expect(readdirSync(dataDir)).toEqual(["member"]);
  expect(readdirSync(join(dataDir, "member")).filter((name) => name !== "wal")).toEqual(["snap"]);
  expect(readdirSync(walDir)).toEqual([expect.stringMatching(/\.wal$/)]);
  expect(convertBack(dataDir, ...walFlags)).toContain("Nothing is left to convert");
  const returned = await startServer([etcdOf(release)], dataDir, flags);
  expect(await stateOf(returned)).toEqual(after);
  // etcd 3.6 panics here if its v2 store disagrees with its database.
  returned.etcdctl("member", "add", "second", "--learner", "--peer-urls=http://127.0.0.1:2");
  const again = await stateOf(returned);
  await returned.stop();
  expect(await stateOf(await startServer(KVORUM, dataDir, flags))).toEqual(again);
});

test.each(["3.6", "3.7"] as const)("Kvorum starts on a directory that etcdutl %s has restored", async (release) => {
  const [file, dataDir] = [join(tempFolder(), "backup.db"), join(tempFolder(), "data")];
  const etcd = await startServer([etcdOf(release)], tempFolder());
  await expect.poll(() => versionsOf(etcd)).toBe(`${release} ${release}`);
  writeSample(etcd, "etcd");
  etcd.etcdctl("snapshot", "save", file);
  const etcdutl = release === "3.6" ? etcdBinary("etcdutl") : etcdutl37();
  run(etcdutl, ["snapshot", "restore", file, "--data-dir", dataDir, "--bump-revision=1000", "--mark-compacted"]);
  const copy = tempFolder();
  cpSync(dataDir, copy, { recursive: true });
  const [kvorum, restored] = [await startServer(KVORUM, dataDir), await startServer([etcdOf(release)], copy)];
  for (const member of [kvorum, restored])
    member.etcdctl(
      "compact",
      "--physical",
      String(JSON.parse(member.etcdctl("put", "new", "value", "-w=json")).header.revision),
    );
  expect(await stateOf(kvorum)).toEqual(await stateOf(restored));
  expect((await stateOf(kvorum)).revision).toBe(1005n);
  expect(await versionsOf(kvorum)).toBe(`${release} ${release}`);
});

test("a converted member keeps its cluster's version across restarts, and follows an upgrade", async () => {
  const dataDir = tempFolder();
  const etcd = await startEtcd(dataDir);
  await expect.poll(() => versionsOf(etcd)).toBe("3.6 3.6");
  await etcd.stop();
  // Only mode 3.6 accepts the first flag.
  const flagsOf36 = ["--discovery-proxy=http://127.0.0.1:1"];
  for (const [flags, versions] of [
    [flagsOf36, "3.6 3.6"],
    [flagsOf36, "3.6 3.6"],
    [["--compatibility=3.7"], "3.7 3.7"],
    [[], "3.7 3.7"],
  ] as const) {
    const kvorum = await startServer(KVORUM, dataDir, flags);
    await expect.poll(() => versionsOf(kvorum)).toBe(versions);
    const recorded = (): unknown =>
      JSON.parse(readFileSync(join(dataDir, "member/compatibility.json"), "utf8")).release;
    await expect.poll(recorded).toBe(versions.slice(-3));
    await kvorum.stop();
  }
  expect(convertBack(dataDir)).toContain("Start etcd 3.7 on it");
});

test.each([
  ["etcd", "stop"],
  ["etcd-3.7", "kill"],
] as const)("%s starts on a member that applied joint changes before its %s", async (name, end) => {
  const cluster = await startCluster({
    binary: serverBinary("source"),
    size: 1,
    flags: ["--backend-batch-interval=1h"],
  });
  const first = cluster.member(0);
  let id = 0n;
  const second = await cluster.add(async (peerUrl) => {
    id =
      (await first.client.call(ClusterService.method.memberAdd, { peerURLs: [peerUrl], isLearner: true })).member?.ID ??
      0n;
    return [first];
  });
  second.start();
  await second.ready();
  for (const method of [ClusterService.method.memberPromote, ClusterService.method.memberRemove])
    await expect.poll(() => first.client.call(method, { ID: id })).toBeDefined();
  for (const key of ["a", "b"]) await first.client.put(key, "value");
  await first[end]();
  expect(kvorumTool("kvorum", "dump-log", first.dataDir, "--format", "text").stdout).toMatch(
    /ConfChangeV2|conf-change-v2/i,
  );
  convertBack(first.dataDir);
  const etcd = await startServer(serverBinary(name).command, first.dataDir);
  expect(await stateOf(etcd)).toMatchObject({ revision: 3n, members: [expect.stringContaining(first.peerUrl)] });
  etcd.etcdctl("member", "add", "third", "--learner", "--peer-urls=http://127.0.0.1:2");
  expect((await stateOf(etcd)).members).toHaveLength(2);
});

test("the way back leaves every file to the owner of the directory, also if root runs it", async () => {
  const [dataDir, walDir] = [tempFolder(), tempFolder()];
  await (await startServer(KVORUM, dataDir, [`--wal-dir=${walDir}`])).stop();
  const paths = (): readonly string[] =>
    [dataDir, walDir].flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => join(folder, name)),
    );
  const owner = process.geteuid?.() || 65_532;
  for (const path of paths()) chownSync(path, owner, -1);
  const refused = kvorumTool("etcdutl", "convert-to-etcd", "--data-dir", dataDir);
  expect([refused.status, refused.stderr]).toEqual([1, expect.stringContaining(`--wal-dir=${walDir}`)]);
  convertBack(dataDir, "--wal-dir", walDir);
  expect(paths().filter((path) => statSync(path).uid !== owner)).toEqual([]);
});

test("a conversion asks systemd for more time, and reports readiness only afterwards", async () => {
  const [dataDir, socket] = [tempFolder(), join(tempFolder(), "notify")];
  await (await startEtcd(dataDir)).stop();
  const nextMessage = await serviceManager(socket);
  await startServer(["env", `NOTIFY_SOCKET=${socket}`, ...KVORUM], dataDir);
  expect(await nextMessage()).toBe("EXTEND_TIMEOUT_USEC=300000000");
  await expect.poll(nextMessage).toBe("READY=1");
});

test("a member goes back to etcd 3.5 while its cluster has that version, and keeps the files of --peer-auto-tls", async () => {
  const [dataDir, flags] = [tempFolder(), ["--peer-auto-tls"]];
  const etcd = await startServer([etcdOf("3.5")], dataDir, flags);
  await expect.poll(() => versionsOf(etcd)).toBe("3.5 3.5");
  // The version cannot rise while a member does not respond.
  etcd.etcdctl("member", "add", "absent", "--learner", "--peer-urls=http://127.0.0.1:2");
  await etcd.stop();
  const kvorum = await startServer(KVORUM, dataDir, [...flags, "--compatibility=3.6"]);
  writeSample(kvorum, "kvorum");
  const state = await stateOf(kvorum);
  await kvorum.stop();
  expect(convertBack(dataDir)).toContain("Start etcd 3.5 or 3.6 on it");
  expect(await stateOf(await startServer([etcdOf("3.5")], dataDir, flags))).toEqual(state);
});
