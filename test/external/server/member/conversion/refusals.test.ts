import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, expect, test } from "vitest";
import { loadMemberConfig } from "#/server/cli/load-member-config.ts";
import { stagedPaths } from "#/server/member/data-dir/conversion/staged-files.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { surveyWal } from "#/server/member/data-dir/wal-survey.ts";
import { lockEtcdSegment } from "#/server/storage/disk/etcd-segment-lock.ts";
import { checkDataDir } from "#/server/process/lifecycle/conversion/check-data-dir.ts";
import { EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { fillKeys } from "#/test/support/clients/fill-keys.ts";
import { forAll } from "#/test/support/harness/lifetime.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { ANY_PORTS, folderContents } from "#/test/support/members/refused-start.ts";
import { startEtcd, startServer } from "#/test/support/members/start-members.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { convertBack, etcdOf, KVORUM, stateOf, versionsOf, writeSample } from "./converted-member.ts";

const stoppedEtcd = forAll(async () => {
  const dataDir = tempFolder();
  const etcd = await startServer([etcdOf("3.7")], dataDir);
  await waitUntil("the cluster has a version", async () => (await versionsOf(etcd)) === "3.7 3.7" || undefined);
  writeSample(etcd, "etcd");
  await etcd.stop();
  return dataDir;
});

function copyOfStoppedEtcd(): string {
  const dataDir = tempFolder();
  cpSync(stoppedEtcd(), dataDir, { recursive: true });
  return dataDir;
}

function runKvorum(dataDir: string, ...flags: readonly string[]) {
  const [program = "", ...args] = [...KVORUM, "--data-dir", dataDir, ...ANY_PORTS, ...flags];
  return spawnSync(program, args, { encoding: "utf8", timeout: 60_000 });
}

function snapshotOf(dataDir: string): unknown {
  return [readdirSync(dataDir, { recursive: true, encoding: "utf8" }).toSorted(), folderContents(dataDir)];
}

/** Expects the check and the start to give the same reason, and to leave every file as it was. */
function expectRefusal(dataDir: string, flags: readonly string[], reason: RegExp): void {
  const before = snapshotOf(dataDir);
  for (const allFlags of [["--check-data-dir", ...flags], flags]) {
    const { status, stderr } = runKvorum(dataDir, ...allFlags);
    expect(stderr.trim().split("\n").at(-1)).toMatch(reason);
    expect(status).toBe(1);
    expect(snapshotOf(dataDir)).toEqual(before);
  }
}

/** Changes the file at the last place that has the text, or `offset` bytes from there. */
function damage(path: string, text: string, offset = 0): void {
  const bytes = readFileSync(path);
  bytes[bytes.lastIndexOf(text) + offset] = 0xff;
  writeFileSync(path, bytes);
}

const DATABASE = "member/snap/db";
const SEGMENT = "member/wal/0000000000000000-0000000000000000.wal";

test.each<[string, (dataDir: string) => void, readonly string[], RegExp]>([
  ["the conversion is off", () => {}, ["--convert-etcd-data=false"], /written by etcd.*--convert-etcd-data=false/],
  ["the mode is older", () => {}, ["--compatibility=3.6"], /belongs to etcd 3\.7.*etcdctl downgrade/],
  ["a certificate is missing", () => {}, ["--cert-file=/nonexistent/a", "--key-file=/nonexistent/b"], /nonexistent/],
  ["the WAL is missing", (dir) => rmSync(join(dir, SEGMENT)), [], /its WAL is not in.*--wal-dir/],
  ["the WAL is damaged", (dir) => damage(join(dir, SEGMENT), "xxxxxxxx"), [], /checksum.*add it again/],
  ["the database is cut short", (dir) => truncateSync(join(dir, DATABASE), 3 * 4096), [], /truncated.*add it again/],
  [
    "a record is damaged",
    (dir) => damage(join(dir, DATABASE), "\n\vetcd/leased"),
    [],
    /cannot start from it.*add it again/,
  ],
])("etcd's directory is refused unchanged if %s", (_, change, flags, reason) => {
  const dataDir = copyOfStoppedEtcd();
  change(dataDir);
  expectRefusal(dataDir, flags, reason);
});

test("the check compares the mode with the version that a converted member has recorded", async () => {
  const dataDir = copyOfStoppedEtcd();
  await (await startServer(KVORUM, dataDir)).stop();
  expect(runKvorum(dataDir, "--check-data-dir", "--compatibility=3.6").stderr).toContain("a cluster of version 3.7");
  writeFileSync(join(dataDir, "member/compatibility.json"), '{"format":1,"release":"3.6"}');
  expect(runKvorum(dataDir, "--check-data-dir", "--compatibility=3.7").stdout).toMatch(/upgrade: .*enable 3\.6/);
});

test("the two flags also work beside a configuration file", () => {
  const [dataDir, file] = [copyOfStoppedEtcd(), join(tempFolder(), "etcd.yaml")];
  writeFileSync(
    file,
    ANY_PORTS.map((flag) => flag.slice(2).replace("=", ": ")).join("\n") + `\ndata-dir: ${dataDir}\n`,
  );
  expect(runKvorum(dataDir, `--config-file=${file}`, "--check-data-dir").stdout).toMatch(
    /records: verified.*\naccepted\n$/s,
  );
  expectRefusal(dataDir, [`--config-file=${file}`, "--convert-etcd-data=false"], /written by etcd/);
});

test("the check accepts the directory of a running etcd and prints the space, but a start leaves it alone", async () => {
  const dataDir = tempFolder();
  const etcd = await startEtcd(dataDir);
  const client = new EtcdClient(etcd.clientUrl);
  await fillKeys(client, 10_000).finally(() => client.close());
  const state = await stateOf(etcd);
  const names = readdirSync(dataDir, { recursive: true });
  const { status, stdout } = runKvorum(dataDir, "--check-data-dir", `--listen-client-urls=${etcd.clientUrl}`);
  expect(stdout).toMatch(/data: etcd 3\.6, member .*space needed: 7\d MiB.*compatibility: 3\.6\naccepted\n$/s);
  expect(status).toBe(0);
  const start = runKvorum(dataDir);
  expect([start.status, start.stderr]).toEqual([1, expect.stringMatching(/etcd is running.*stop etcd first/)]);
  expect(readdirSync(dataDir, { recursive: true })).toEqual(names);
  expect(await stateOf(etcd)).toEqual(state);
});

test("the check reports records as not verified if etcd rewrites them during the read", async () => {
  const [dataDir, later] = [copyOfStoppedEtcd(), copyOfStoppedEtcd()];
  await (await startServer([etcdOf("3.7")], later)).stop();
  // A page that etcd has reused looks like this damage.
  damage(join(later, DATABASE), "\n\vetcd/leased");
  const loaded = await loadMemberConfig({ args: ["--data-dir", dataDir], env: {}, readFile: () => "" });
  assert(loaded.kind === "run");
  const lines: string[] = [];
  for await (const line of checkDataDir(loaded.config, silentLogger)) {
    lines.push(line);
    if (line.startsWith("data: ")) cpSync(join(later, DATABASE), join(dataDir, DATABASE));
  }
  expect(lines.join("\n")).toMatch(/records: not verified.*\nspace needed: 65 MiB\n.*\naccepted$/s);
});

test("the way back frees the space of a conversion to Kvorum that was killed before its commit", () => {
  const dataDir = copyOfStoppedEtcd();
  const before = snapshotOf(dataDir);
  const { store, source, segment } = stagedPaths(dataFolder(dataDir, undefined));
  mkdirSync(store);
  for (const path of [source, segment]) writeFileSync(path, "staged");
  expect(convertBack(dataDir)).toContain("Nothing is left to convert");
  expect(snapshotOf(dataDir)).toEqual(before);
});

test("the check creates nothing for a new member, and the way back refuses a running one", async () => {
  const dataDir = tempFolder();
  expect(runKvorum(dataDir, "--check-data-dir", "--auto-tls").stdout).toMatch(/data: none.*\naccepted\n$/s);
  expect(kvorumTool("etcdutl", "convert-to-etcd", "--data-dir", dataDir).stderr).toContain(
    "not a member's data directory",
  );
  expect(readdirSync(dataDir)).toEqual([]);
  await startServer(KVORUM, dataDir);
  expect(runKvorum(dataDir, "--check-data-dir").stdout).toMatch(/data: Kvorum's.*\naccepted\n$/s);
  const { status, stderr } = kvorumTool("etcdutl", "convert-to-etcd", "--data-dir", dataDir, "--timeout=1ms");
  expect([status, stderr]).toEqual([1, expect.stringContaining("stop the member first")]);
});

test("etcd exits while a conversion holds its lock, also after the conversion has read the segment", async () => {
  const dataDir = copyOfStoppedEtcd();
  const lock = await lockEtcdSegment(join(dataDir, SEGMENT), join(tempFolder(), "lock"));
  await surveyWal(lock.disk, join(dataDir, "member/wal"));
  const { stderr } = spawnSync(etcdOf("3.7"), ["--data-dir", dataDir, ...ANY_PORTS], {
    encoding: "utf8",
    timeout: 30_000,
  });
  await lock.release();
  expect(stderr).toContain("file already locked");
});

test.each(["3.5", "3.6", "3.7"] as const)("the marker file of a conversion keeps etcd %s out", (release) => {
  const dataDir = copyOfStoppedEtcd();
  writeFileSync(join(dataDir, "proxy"), "{}");
  const before = snapshotOf(dataDir);
  const { stderr } = spawnSync(etcdOf(release), ["--data-dir", dataDir, ...ANY_PORTS], {
    encoding: "utf8",
    timeout: 60_000,
  });
  expect(stderr).toContain("both member and proxy directories exist");
  expect(snapshotOf(dataDir)).toEqual(before);
});

test("a directory of etcd 3.5 needs --compatibility=3.6 once, and then goes back to etcd 3.6", async () => {
  const dataDir = tempFolder();
  const etcd = await startServer([etcdOf("3.5")], dataDir, ["--snapshot-count=3"]);
  await expect.poll(() => versionsOf(etcd)).toBe("3.5 3.5");
  writeSample(etcd, "etcd");
  const state = await stateOf(etcd);
  await etcd.stop();
  for (const flags of [[], ["--compatibility=3.7"]]) expectRefusal(dataDir, flags, /etcd 3\.5.*--compatibility=3\.6/);
  for (const flags of [["--compatibility=3.6"], []]) {
    const kvorum = await startServer(KVORUM, dataDir, flags);
    await expect.poll(() => versionsOf(kvorum)).toBe("3.6 3.6");
    expect(await stateOf(kvorum)).toEqual(state);
    await kvorum.stop();
  }
  convertBack(dataDir);
  expect(await stateOf(await startEtcd(dataDir))).toEqual(state);
});

test.each([
  ["WAL", "--snapshot-count=1000", /request of the v2 API.*write-only-skip-check/],
  ["snapshot", "--snapshot-count=1", /\.snap holds data of the v2 API.*write-only-skip-check/],
])("v2 data in the %s of etcd 3.5 is refused, unless a flag drops it", async (_, flag, reason) => {
  const dataDir = tempFolder();
  const etcd = await startServer([etcdOf("3.5")], dataDir, ["--enable-v2", flag]);
  expect((await fetch(`${etcd.clientUrl}/v2/keys/old?value=1`, { method: "PUT" })).status).toBe(201);
  writeSample(etcd, "etcd");
  const state = await stateOf(etcd);
  await etcd.stop();
  expectRefusal(dataDir, ["--compatibility=3.6"], reason);
  const flags = ["--compatibility=3.6", "--v2-deprecation=write-only-skip-check"];
  expect(await stateOf(await startServer(KVORUM, dataDir, flags))).toEqual(state);
});
