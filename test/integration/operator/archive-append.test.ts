import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readCatalogs } from "../../../operator/backup/archive/catalog.ts";
import { operatorMain } from "../../../operator/cli/operator-command.ts";
import { parseJobResult } from "../../../operator/types/jobs/job-result.ts";
import { ArchivedCluster, keyLines } from "../../support/backup/archived-cluster.ts";
import { tempFolder } from "../../support/harness/temp-folder.ts";
import { serverBinary } from "../../support/members/server-binary.ts";
import { startCluster } from "../../support/members/start-members.ts";
import { startAll } from "../../support/members/cluster.ts";
import { Client } from "../../../server/client/client.ts";
import { hexId } from "../../../operator/types/hex-id.ts";
import { atEnd } from "../../support/harness/lifetime.ts";

const STORE = "member/snap/db/store-0000000000000000";
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

const put = ({ client }, key, value = key, lease = 0n) =>
  client.kv.put({ key: Buffer.from(key), value: Buffer.from(value), lease });
const liveKeys = async ({ client }) => keyLines((await client.kv.range(ALL_KEYS)).kvs);
const rebuilt = async (archived, target = {}) => archived.contentOf(await archived.backUp(target));
const segmentSpans = async (archived) => (await archived.segments()).map(({ first, last }) => [first, last]);

/** Starts a member with a backup at revision 1, and an archive that ends at revision 2 because its archiver is down. */
async function startWithStoppedArchiver() {
  const archived = await ArchivedCluster.start(serverBinary("source"));
  const archiver = await archived.startArchiver();
  await archived.backUp();
  await put(archived, "archived");
  await archived.archived();
  await archiver.stop();
  return archived;
}

/** Runs the Job's command on a member's volume, and returns its result. */
async function append({ root, keyFile, timeline, cluster }, { member = cluster.member(0), flags = [] } = {}) {
  const [workFolder, lines] = [tempFolder(), []];
  const write = (text) => void lines.push(text);
  const args = [
    "archive-append",
    `--store=file://${root}`,
    `--encryption-key-file=${keyFile}`,
    `--namespace=${timeline.namespace}`,
    `--cluster=${timeline.cluster}`,
    `--cluster-uid=${timeline.clusterUid}`,
    `--cluster-id=${timeline.clusterId}`,
    `--data-dir=${member.dataDir}`,
    `--work-folder=${workFolder}`,
    `--result-file=${join(tempFolder(), "result")}`,
  ];
  await operatorMain([...args, ...flags], { out: write, err: write });
  expect(readdirSync(workFolder)).toEqual([]);
  return parseJobResult(lines.join("")) ?? lines.join("");
}

test("appends the writes that the archiver missed, encrypted and with their leases, and only once", async () => {
  const archived = await startWithStoppedArchiver();
  await archived.client.lease.leaseGrant({ ID: 7n, TTL: 900n });
  await put(archived, "leased", "value", 7n);
  const success = [
    { request: { case: "requestPut", value: { key: Buffer.from("both"), value: Buffer.from("1") } } },
    { request: { case: "requestDeleteRange", value: { key: Buffer.from("archived") } } },
  ];
  await archived.client.kv.txn({ success });
  const keys = await liveKeys(archived);
  await archived.cluster.member(0).stop();
  await expect(rebuilt(archived, { revision: 4 })).rejects.toMatchObject({ code: "TargetNotCovered" });

  expect(await append(archived)).toMatchObject({ ok: true, revision: 4, log: { revision: 4 } });
  expect(await rebuilt(archived)).toEqual({ keys, leases: [{ id: 7n, ttlSeconds: 900, remainingTtlSeconds: 0 }] });
  const segments = await archived.segments();
  expect(readFileSync(join(archived.root, segments.at(-1).key), "latin1")).toMatch(/^age-encryption/);
  await expect(rebuilt(archived, { time: new Date().toISOString() })).rejects.toMatchObject({
    code: "TargetNotCovered",
  });
  expect(await append(archived)).toMatchObject({ ok: true, revision: 4 });
  expect(await archived.segments()).toEqual(segments);
});

test("splits a long rest into segments of whole revisions, also if the archiver never stored one", async () => {
  const archived = await ArchivedCluster.start(serverBinary("source"));
  await archived.backUp();
  for (let index = 0; index < 10; index++) await put(archived, `k${index}`, "v".repeat(2 ** 20));
  const keys = await liveKeys(archived);
  await archived.cluster.member(0).stop();
  expect(await append(archived)).toMatchObject({ ok: true, revision: 11 });
  expect(await segmentSpans(archived)).toEqual([
    [2, 9],
    [10, 11],
  ]);
  expect((await rebuilt(archived)).keys.join() === keys.join()).toBe(true);
});

test("appends entries that only the WAL has up to the revision that is known to be committed", async () => {
  const archived = await startWithStoppedArchiver();
  const member = archived.cluster.member(0);
  const [store, earlyStore] = [join(member.dataDir, STORE), tempFolder()];
  await member.stop();
  cpSync(store, earlyStore, { recursive: true });
  await archived.cluster.start();
  for (const key of ["a", "b", "c"]) await member.client.put(key, "1");
  await member.kill();
  rmSync(store, { recursive: true });
  cpSync(earlyStore, store, { recursive: true });
  expect(await append(archived)).toMatchObject({ revision: 2, log: { revision: 5 } });
  expect(await append(archived, { flags: ["--committed-revision=4"] })).toMatchObject({ revision: 4 });
  expect((await rebuilt(archived)).keys.map((line) => line.split(" ")[0])).toEqual(["a", "archived", "b"]);
});

test("leaves out an entry that the cluster overwrites after a rollback, and the archiver continues", async () => {
  const archived = await ArchivedCluster.start(serverBinary("source"));
  await archived.cluster.member(0).stop();
  const cluster = await startCluster({ binary: serverBinary("source"), size: 3, flags: ["--unsafe-no-fsync"] });
  const client = new Client({ endpoints: cluster.endpoints });
  atEnd(() => client.close());
  const { header } = await client.maintenance.status({});
  const timeline = { ...archived.timeline, clusterId: hexId(header.clusterId) };
  Object.assign(archived, { cluster, client, timeline });
  const archiver = await archived.startArchiver();
  await archived.backUp();
  await archiver.stop();
  const leader = await cluster.leader();
  const followers = cluster.members.filter((member) => member !== leader);
  await leader.client.put("acknowledged", "1");
  await Promise.all(followers.map((member) => member.kill()));
  await expect(leader.client.put("overwritten", "1")).rejects.toThrow();
  await leader.stop();
  expect(await append(archived, { member: leader })).toMatchObject({ revision: 2, log: { revision: 3 } });

  await startAll(followers);
  await followers[0].client.put("later", "1");
  await archived.startArchiver();
  expect(await archived.archived()).toBe(3);
  expect((await rebuilt(archived)).keys.map((line) => line.split(" ")[0])).toEqual(["acknowledged", "later"]);
  expect((await readCatalogs(archived.store, timeline))[0].untimed).not.toEqual([]);
});

test.each([
  [3n, { revision: 5 }],
  [4n, { revision: 2, obstacle: "Compacted" }],
])("after a compaction at revision %i, an archive that ends at revision 2 gets %o", async (revision, expected) => {
  const archived = await startWithStoppedArchiver();
  for (const value of ["1", "2", "3"]) await put(archived, "k", value);
  await archived.client.kv.compact({ revision, physical: true });
  await archived.cluster.member(0).stop();
  const { ok: _ok, command: _command, log: _log, ...result } = await append(archived);
  expect(result).toEqual(expected);
  expect((await archived.backUp({})).revision).toBe(expected.revision);
});

test("writes the revisions of a damaged last segment again", async () => {
  const archived = await startWithStoppedArchiver();
  await put(archived, "missed");
  const keys = await liveKeys(archived);
  await archived.cluster.member(0).stop();
  for (const { key, last, size } of await archived.segments())
    if (last === 2) writeFileSync(join(archived.root, key), Buffer.alloc(size));
  expect(await append(archived)).toMatchObject({ ok: true, revision: 3 });
  expect((await rebuilt(archived)).keys).toEqual(keys);
});

test("appends nothing from another cluster's volume, from an empty one, or to an archive without a backup", async () => {
  const archived = await startWithStoppedArchiver();
  await put(archived, "missed");
  await archived.cluster.member(0).stop();
  const spans = await segmentSpans(archived);
  expect(await append(archived, { flags: ["--cluster-id=abc"] })).toMatchObject({ error: { code: "Foreign" } });
  expect(await append(archived, { member: { dataDir: tempFolder() } })).toMatchObject({
    error: { code: "VolumeEmpty" },
  });
  rmSync(join(archived.root, "ns"), { recursive: true });
  expect(await append(archived)).toMatchObject({ ok: true, revision: 0, obstacle: "NoBackup" });
  expect(await segmentSpans(archived)).toEqual(spans);
});
