import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { inspect } from "node:util";
import { manifestKey, snapshotKey } from "#/operator/types/backup/backup-layout.ts";
import type { JobErrorCode } from "#/operator/types/jobs/job-error-code.ts";
import type { StoredBackup } from "#/operator/plan/backup/backup-status.ts";
import { KV, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { etcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { Cluster, ClusterMember, freeAddresses } from "#/test/support/members/cluster.ts";
import { bytes, type EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { goldenPath } from "#/test/support/harness/golden.ts";
import {
  operatorTool,
  type OperatorToolResult,
  type OperatorToolOptions,
} from "#/test/support/operator/operator-tool.ts";
import { mebibytes } from "#/test/support/processes/process-stats.ts";
import { S3Gateway } from "#/test/support/backup/s3-gateway.ts";
import { asEtcd36, serverBinary, type ServerBinary } from "#/test/support/members/server-binary.ts";
import { TcpProxy } from "#/test/support/network/tcp-proxy.ts";
import { keepOption, parseNumber, serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";

const values = suiteCommand(
  "backup",
  `Backs up a three-member cluster under write load to a real S3 server, and cuts the connection in the middle of parts. Restores
the backups and verifies them with real etcd and etcdutl. Then checks that each kind of invalid store or backup gives the
expected error and leaves the volume untouched.`,
)
  .option("--mebibytes <n>", "data in the cluster", parseNumber, 208)
  .addOption(serverOption())
  .addOption(keepOption())
  .parse()
  .opts();

const MEBIBYTE = 1024 * 1024;
const VALUE_BYTES = 64 * 1024;
const VALUES_PER_TXN = 16;
const TXNS_IN_FLIGHT = 4;
const SMALL_KEYS = 20_000;
const KEYS_PER_TXN = 100;
/** The minimum snapshot size that this test must cover. */
const MIN_SNAPSHOT_BYTES = 200 * MEBIBYTE;
const MIN_PARTS = 5;
/**
 * The memory limit for the uploader. It allows for the program itself, an S3 client, gRPC, and 32 MiB of parts in
 * flight.
 */
const MAX_RSS_BYTES = 320 * MEBIBYTE;
/** The number of bytes after which a connection is cut. The cut falls in the middle of an 8 MiB part. */
const CUT_AFTER_BYTES = 3 * MEBIBYTE;
const CUTS = 2;
const LEASES = [1001n, 1002n, 1003n];
const INSPECT_FULLY = { depth: Infinity, maxArrayLength: Infinity };
const FLAGS = ["--quota-backend-bytes=8589934592"];

const binary = asEtcd36(serverBinary(values.server));
const verdicts = new Verdicts();
const folder = mkdtempSync(join(tmpdir(), "kvorum-backup-"));
let folderCount = 0;

function freshFolder(name: string): string {
  const path = join(folder, `${name}-${String(folderCount++)}`);
  mkdirSync(path);
  return path;
}

/** Closes connections to the S3 server in the middle of a part upload, `CUTS` times after each call of `arm`. */
class ConnectionCutter {
  cuts = 0;
  #remainingCuts = 0;

  arm(): void {
    this.cuts = 0;
    this.#remainingCuts = CUTS;
  }

  start(port: number): Promise<TcpProxy> {
    return TcpProxy.start(port, (connection) => {
      const isPart = connection.opening.subarray(0, 4).toString() === "PUT ";
      if (this.#remainingCuts === 0 || !isPart || connection.sentBytes < CUT_AFTER_BYTES) return;
      this.#remainingCuts--;
      this.cuts++;
      connection.cut();
    });
  }
}

/** The components of one run: a cluster, and a backup store behind a proxy. */
interface Fixture {
  readonly cluster: Cluster;
  readonly gateway: S3Gateway;
  readonly proxy: TcpProxy;
  readonly cutter: ConnectionCutter;
}

function backupKey(backup: string): string {
  return snapshotKey({ namespace: "ns", cluster: "x", clusterUid: "uid-x", backup });
}

/** Overrides for the default store settings. */
interface StoreOverrides {
  readonly keyFile?: string;
  readonly bucket?: string;
  readonly keys?: Partial<S3Gateway["credentials"]>;
}

function storeFlags(
  { gateway, proxy }: Fixture,
  { bucket = gateway.bucket, keys = {}, keyFile }: StoreOverrides = {},
): readonly string[] {
  const credentials = freshFolder("credentials");
  for (const [name, key] of Object.entries({ ...gateway.credentials, ...keys })) {
    writeFileSync(join(credentials, name), key);
  }
  return [
    `--s3-credentials-folder=${credentials}`,
    ...(keyFile === undefined ? [] : [`--encryption-key-file=${keyFile}`]),
    `--store=s3://${bucket}/team-a`,
    `--s3-endpoint=http://127.0.0.1:${String(proxy.port)}`,
    "--s3-force-path-style",
  ];
}

function upload(
  fixture: Fixture,
  backup: string,
  options: OperatorToolOptions = {},
  overrides?: StoreOverrides,
): Promise<OperatorToolResult> {
  const { cluster } = fixture;
  const flags = ["--backup", backup, "--cluster-uid", "uid-x", "--endpoint", cluster.endpoints.join(",")];
  const work = ["--work-folder", freshFolder("work")];
  const args = ["backup-upload", ...storeFlags(fixture, overrides), "--key", backupKey(backup), ...flags, ...work];
  return operatorTool(args, options);
}

function verify(fixture: Fixture, key: string, ...extraFlags: readonly string[]): Promise<OperatorToolResult> {
  const work = ["--work-folder", freshFolder("work"), ...extraFlags];
  return operatorTool(["backup-verify", ...storeFlags(fixture), "--key", key, ...work]);
}

function restore(
  fixture: Fixture,
  key: string,
  dataDir: string,
  overrides?: StoreOverrides,
): Promise<OperatorToolResult> {
  const flags = ["--data-dir", dataDir, "--cluster-uid", "uid-y", "--seed-pod", "y-0", "--pod", "y-0"];
  const args = [
    "restore-fetch",
    ...storeFlags(fixture, overrides),
    "--key",
    key,
    ...flags,
    "--peer-host-suffix",
    "y-peers.ns.svc",
  ];
  return operatorTool(args);
}

function requireUploaded({ result, lines }: OperatorToolResult): StoredBackup {
  if (result?.ok === true && result.command === "backup-upload") return result;
  throw new Error(`the upload failed:\n${lines.join("\n")}`);
}

function checkFailure(
  outcome: OperatorToolResult,
  description: string,
  code: JobErrorCode,
  messagePattern: RegExp,
  exitCode = 2,
): void {
  const error = outcome.result?.ok === false ? outcome.result.error : undefined;
  const isExpected = error?.code === code && messagePattern.test(error.message) && outcome.exitCode === exitCode;
  verdicts.check(
    isExpected,
    `${description}: ${String(error?.code)}, exit code ${String(outcome.exitCode)}: ${String(error?.message)}`,
  );
}

/**
 * Writes the large values that make up most of the data. They all differ, so that nothing can be compressed or shared.
 */
async function fill(client: EtcdClient, targetMebibytes: number): Promise<void> {
  const startMs = performance.now();
  const count = Math.ceil((targetMebibytes * MEBIBYTE) / VALUE_BYTES);
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < count) {
      const from = next;
      next += VALUES_PER_TXN;
      const success = [];
      for (let n = from; n < Math.min(next, count); n++) {
        const put = { key: bytes(`large/${String(n).padStart(6, "0")}`), value: largeValue(n) };
        success.push({ request: { case: "requestPut" as const, value: put } });
      }
      await client.call(KV.method.txn, { success }, 60_000);
    }
  };
  await Promise.all(Array.from({ length: TXNS_IN_FLIGHT }, writer));
  console.log(`${String(count)} values of 64 KiB written in ${((performance.now() - startMs) / 1000).toFixed(0)} s`);
}

function largeValue(n: number): Uint8Array {
  const value = new Uint32Array(VALUE_BYTES / 4);
  let state = n * 2_654_435_761 + 1;
  for (let i = 0; i < value.length; i++) {
    state = Math.imul(state ^ (state >>> 15), 2_246_822_519) + i;
    value[i] = state;
  }
  return new Uint8Array(value.buffer);
}

/**
 * Writes several versions of small keys, with deletions and a compaction in between. Optionally adds leases with keys.
 */
async function writeHistory(client: EtcdClient, withLeases: boolean): Promise<void> {
  for (let round = 0; round < 2; round++) {
    for (let from = 0; from < SMALL_KEYS; from += KEYS_PER_TXN) {
      const success = [];
      for (let n = from; n < from + KEYS_PER_TXN; n++) {
        const put = { key: bytes(`small/${String(n)}`), value: bytes(`${String(n)} in round ${String(round)}`) };
        success.push({ request: { case: "requestPut" as const, value: put } });
      }
      await client.call(KV.method.txn, { success }, 30_000);
    }
    await client.call(KV.method.deleteRange, {
      key: bytes(`small/${String(round + 1)}1`),
      rangeEnd: bytes(`small/${String(round + 1)}2`),
    });
    if (round > 0) break;
    const { header } = await client.call(KV.method.range, { key: bytes("none") });
    await client.call(KV.method.compact, { revision: header?.revision ?? 1n, physical: true }, 60_000);
  }
  if (!withLeases) return;
  for (const ID of LEASES) {
    await client.call(Lease.method.leaseGrant, { ID, TTL: 3600n * ID });
    const keys = [`leased/${String(ID)}/a`, `leased/${String(ID)}/b`];
    for (const key of keys) await client.call(KV.method.put, { key: bytes(key), value: bytes("x"), lease: ID });
  }
}

/** Reads the client-visible state of a cluster, for comparison with another cluster. */
async function readState(client: EtcdClient, revision: bigint) {
  const status = await client.status(10_000);
  const { hash, compactRevision } = await client.hashKv(revision, 120_000);
  const all = await client.call(
    KV.method.range,
    { key: bytes("\0"), rangeEnd: bytes("\0"), countOnly: true, revision },
    60_000,
  );
  const small = await client.call(
    KV.method.range,
    { key: bytes("small/7"), rangeEnd: bytes("small/8"), revision },
    60_000,
  );
  const leases = [];
  for (const ID of LEASES) {
    const { grantedTTL, keys } = await client.call(Lease.method.leaseTimeToLive, { ID, keys: true });
    leases.push({ ID, grantedTTL, keys: keys.map((key) => Buffer.from(key).toString()).toSorted() });
  }
  const pairs = small.kvs.map(({ key, value, modRevision, version }) =>
    [key, value].map((part) => Buffer.from(part).toString()).concat(String(modRevision), String(version)),
  );
  return { hash, compactRevision, count: all.count, pairs, leases, storeRevision: status.header?.revision };
}

type VisibleState = Awaited<ReturnType<typeof readState>>;

/** Compares two states and prints the fields that differ. */
function isSameState(a: VisibleState, b: VisibleState): boolean {
  const different = (["hash", "compactRevision", "count", "pairs", "leases"] as const).filter(
    (name) => inspect(a[name], INSPECT_FULLY) !== inspect(b[name], INSPECT_FULLY),
  );
  for (const name of different) console.log(`${name} differs: ${inspect(a[name])} and ${inspect(b[name])}`);
  return different.length === 0;
}

/** Starts one member on an existing data directory. */
async function startMember(server: ServerBinary, dataDir: string): Promise<ClusterMember> {
  const options = { folder: freshFolder("server"), dataDir, server: server.command, flags: FLAGS };
  const member = ClusterMember.withEtcdFlags({ ...(await freeAddresses("y-0")), ...options });
  member.start();
  await member.ready(120_000);
  return member;
}

async function withServer<T>(
  server: ServerBinary,
  dataDir: string,
  use: (client: EtcdClient) => Promise<T>,
): Promise<T> {
  const member = await startMember(server, dataDir);
  try {
    return await use(member.client);
  } finally {
    await member.discard();
  }
}

function etcdutl(...args: readonly string[]): string {
  return execFileSync(join(etcdBinaries(), "etcdutl"), args, { encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
}

/** Lists all paths below a folder, so that a test can check that no file was added or removed. */
function listPaths(path: string): string {
  return JSON.stringify(
    readdirSync(path, { recursive: true, withFileTypes: true })
      .map((entry) => join(entry.parentPath, entry.name))
      .toSorted(),
  );
}

/**
 * Takes the first backup, of a large data set, while writes continue and connections are cut. The data has no leases,
 * because `etcdutl hashkv` cannot read them.
 */
async function backupUnderWrites(fixture: Fixture): Promise<StoredBackup> {
  const { cluster, gateway, cutter } = fixture;
  const leader = await cluster.leader();
  await fill(leader.client, values.mebibytes);
  await writeHistory(leader.client, false);
  const load = new WriteLoad({
    endpoints: () => cluster.members.map(({ client }) => client),
    perSecond: 100,
    prefix: "going-on",
    valueBytes: 256,
  });
  load.start();
  cutter.arm();
  const startMs = performance.now();
  const outcome = await upload(fixture, "first");
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  await load.stop();
  const backup = requireUploaded(outcome);
  console.log(`uploaded and read back in ${seconds} s; ${memoryText(outcome)}`);
  verdicts.check(
    backup.sizeBytes >= MIN_SNAPSHOT_BYTES,
    `the snapshot has at least 200 MiB: ${mebibytes(backup.sizeBytes)}`,
  );
  verdicts.check(backup.parts >= MIN_PARTS, `it was sent in at least 5 parts: ${String(backup.parts)}`);
  const retries = outcome.lines.filter((line) => /^sending part .*; attempt \d+ in/.test(line));
  verdicts.check(
    cutter.cuts === CUTS && retries.length >= CUTS,
    `connections were cut in the middle of a part, and those parts were sent again: ${String(cutter.cuts)} cuts, ${String(retries.length)} parts`,
  );
  verdicts.check(
    outcome.rssMax < MAX_RSS_BYTES,
    `RSS of the uploader: ${mebibytes(outcome.rssMax)}, limit ${mebibytes(MAX_RSS_BYTES)}`,
  );
  const leaderId = (await leader.client.status()).leader.toString(16);
  verdicts.check(backup.memberID !== leaderId, `it was taken from a follower: ${backup.endpoint}`);
  const { acknowledged, lost, wrong } = await load.verify(leader.client);
  verdicts.check(
    acknowledged > 100 && lost.length + wrong.length === 0,
    `writes continued during the backup: ${String(acknowledged)}, ${String(lost.length)} lost`,
  );
  const { hash, compactRevision } = await leader.client.hashKv(BigInt(backup.revision), 120_000);
  verdicts.check(
    hash === backup.hashKV && Number(compactRevision) === backup.compactRevision,
    `the cluster reports the same HashKV at the backup's revision ${String(backup.revision)}: ${String(hash)}`,
  );
  checkSnapshotFile(gateway.file(`team-a/${backup.key}`), backup);
  return backup;
}

function memoryText({ rssMax, anonymousMax }: OperatorToolResult): string {
  return `its RSS was at most ${mebibytes(rssMax)}, of which ${mebibytes(anonymousMax)} anonymous`;
}

/** Checks the stored file with the real etcdutl. */
function checkSnapshotFile(file: string, backup: StoredBackup): void {
  const status = JSON.parse(etcdutl("snapshot", "status", file, "-w", "json")) as { hash: number; revision: number };
  verdicts.check(
    status.hash === backup.statusHash && status.revision === backup.revision,
    `etcdutl snapshot status: hash ${String(status.hash)}, revision ${String(status.revision)}`,
  );
  const copy = join(freshFolder("hashkv"), "db");
  copyFileSync(file, copy);
  const { hash, hashRevision, compactRevision } = JSON.parse(etcdutl("hashkv", copy, "-w", "json")) as Record<
    string,
    number
  >;
  verdicts.check(
    hash === backup.hashKV && hashRevision === backup.revision && compactRevision === backup.compactRevision,
    `etcdutl hashkv: ${String(hash)} at revision ${String(hashRevision)}, compacted at ${String(compactRevision)}`,
  );
}

/**
 * Takes a second backup, with leases, and restores it with Kvorum and with the real etcdutl. Both results must match
 * the source cluster.
 */
async function checkRestores(fixture: Fixture): Promise<void> {
  const { cluster, gateway } = fixture;
  const leader = await cluster.leader();
  await writeHistory(leader.client, true);
  const backup = requireUploaded(await upload(fixture, "second"));
  const source = await readState(leader.client, BigInt(backup.revision));
  verdicts.check(source.hash === backup.hashKV, `the second backup has the cluster's HashKV: ${String(source.hash)}`);
  verdicts.check(
    source.leases.every(({ keys }) => keys.length > 0),
    "the source has leases with keys",
  );

  const dataDir = freshFolder("restored");
  const startMs = performance.now();
  const outcome = await restore(fixture, backup.key, dataDir);
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  verdicts.check(outcome.result?.ok === true, `restored in ${seconds} s, ${memoryText(outcome)}`);
  const kvorum = await withServer(binary, dataDir, (client) => readState(client, BigInt(backup.revision)));
  verdicts.check(isSameState(source, kvorum), "Kvorum on the restored data: HashKV, keys and leases are the source's");
  verdicts.check(
    Number(kvorum.storeRevision) === backup.revision,
    `its revision is the backup's: ${String(kvorum.storeRevision)}`,
  );

  const etcdDir = join(freshFolder("etcd"), "data");
  etcdutl("snapshot", "restore", gateway.file(`team-a/${backup.key}`), "--data-dir", etcdDir);
  const etcd = await withServer(serverBinary("etcd"), etcdDir, (client) => readState(client, BigInt(backup.revision)));
  verdicts.check(isSameState(source, etcd), "real etcd on the backup: HashKV, keys and leases are the source's");

  const pathsBefore = listPaths(dataDir);
  const secondRestore = await restore(fixture, backup.key, dataDir);
  verdicts.check(
    secondRestore.result?.ok === true && listPaths(dataDir) === pathsBefore,
    "a second restore into it does nothing",
  );
}

/** Restores a snapshot that real etcd saved directly into the bucket, without a manifest. */
async function checkEtcdSnapshotRestore(fixture: Fixture): Promise<void> {
  const { gateway } = fixture;
  const etcd = await Cluster.create({ binary: serverBinary("etcd"), size: 1, flags: FLAGS });
  try {
    await etcd.start();
    const { client, clientUrl } = etcd.member(0);
    await writeHistory(client, true);
    const file = gateway.file("team-a/by-hand/etcd.db");
    mkdirSync(dirname(file), { recursive: true });
    execFileSync(join(etcdBinaries(), "etcdctl"), ["--endpoints", clientUrl, "snapshot", "save", file], {
      stdio: "pipe",
    });
    const revision = (await client.status()).header?.revision ?? 0n;
    const source = await readState(client, revision);
    const dataDir = freshFolder("restored");
    const { result, lines } = await restore(fixture, "by-hand/etcd.db", dataDir);
    if (result?.ok !== true) throw new Error(lines.join("\n"));
    const found = result.command === "restore-fetch" && result.outcome === "Restored" ? result : undefined;
    verdicts.check(
      found?.revision === Number(revision) && found.hashKV === source.hash,
      `a snapshot of real etcd is restored: revision ${String(found?.revision)}, HashKV ${String(found?.hashKV)}`,
    );
    const restored = await withServer(binary, dataDir, (restoredClient) => readState(restoredClient, revision));
    verdicts.check(isSameState(source, restored), "Kvorum on real etcd's snapshot: HashKV, keys and leases are etcd's");
    const checked = await verify(fixture, "by-hand/etcd.db");
    verdicts.check(checked.result?.ok === true, "it is verified too, without a manifest");
  } finally {
    await etcd.destroy();
  }
}

/**
 * Checks that a restore rejects each kind of invalid backup with the expected message, and leaves the volume untouched.
 */
async function checkInvalidBackups(fixture: Fixture, backup: StoredBackup): Promise<void> {
  const { gateway } = fixture;
  const file = gateway.file(`team-a/${backup.key}`);
  const intact = readFileSync(file);
  const flipped = Buffer.from(intact);
  flipped[Math.floor(intact.length / 2)]! ^= 1;
  const storeFile = (name: string, content: Buffer | string): string => {
    const path = gateway.file(`team-a/wrong/${name}`);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
    return `wrong/${name}`;
  };
  const dataDir = freshFolder("untouched");
  const checkRejected = async (
    description: string,
    key: string,
    code: JobErrorCode,
    messagePattern: RegExp,
    exitCode = 2,
  ): Promise<void> => {
    checkFailure(await restore(fixture, key, dataDir), description, code, messagePattern, exitCode);
    if (readdirSync(dataDir).length > 0)
      verdicts.check(false, `${description}: the volume was touched: ${listPaths(dataDir)}`);
  };
  writeFileSync(file, flipped);
  await checkRejected("one flipped byte", backup.key, "Damaged", /is corrupt: its SHA-256 is .*; use another backup$/);
  checkFailure(
    await verify(fixture, backup.key),
    "verifying one flipped byte",
    "Damaged",
    /is corrupt: its SHA-256 is/,
  );
  writeFileSync(file, intact.subarray(0, Math.floor(intact.length / 3)));
  await checkRejected("cut short", backup.key, "Damaged", /is corrupt: its SHA-256 is/);
  writeFileSync(file, intact);
  const verified = await verify(fixture, backup.key, "--sha256", backup.sha256);
  verdicts.check(verified.result?.ok === true, "the intact file passes verification");
  await checkRejected(
    "a bare file with one flipped byte",
    storeFile("flipped.db", flipped),
    "Damaged",
    /its hash does not match its content/,
  );
  await checkRejected(
    "a bare file cut short",
    storeFile("short.db", intact.subarray(0, 9_000_000)),
    "Damaged",
    /9000000 bytes and no trailing hash/,
  );
  await checkRejected(
    "a foreign file",
    storeFile("notes.txt", "notes\n".repeat(9999)),
    "Foreign",
    /is not an etcd or Kvorum snapshot; correct the key$/,
  );
  await checkRejected("an empty file", storeFile("empty.db", ""), "Foreign", /is not an etcd or Kvorum snapshot/);
  await checkRejected(
    "a missing backup",
    backupKey("never-taken"),
    "BackupNotFound",
    /^ns\/x\/uid-x\/never-taken\S* does not exist/,
  );
  const manifest = gateway.file(`team-a/${manifestKey(backup.key)}`);
  const text = readFileSync(manifest, "utf8");
  writeFileSync(manifest, "hello");
  await checkRejected("a foreign manifest", backup.key, "Foreign", /is not a backup manifest/);
  writeFileSync(manifest, text);
  mkdirSync(join(dataDir, "photos"));
  checkFailure(await restore(fixture, backup.key, dataDir), "an occupied volume", "VolumeOccupied", /contains photos/);
  verdicts.check(
    listPaths(dataDir) === JSON.stringify([join(dataDir, "photos")]),
    "no failed restore touched the volume",
  );
}

/** Deletes most of the large values. The remaining tests need several upload parts, but not the full data set. */
async function shrink(client: EtcdClient): Promise<void> {
  const range = { key: bytes("large/001000"), rangeEnd: bytes("large0") };
  const { header } = await client.call(KV.method.deleteRange, range, 60_000);
  await client.call(KV.method.compact, { revision: header?.revision ?? 1n, physical: true }, 120_000);
}

/** Checks the errors for a store that is down, rejects the credentials, or does not exist. */
async function checkStoreFailures(fixture: Fixture): Promise<void> {
  const { gateway } = fixture;
  const wrong = { keys: { secretAccessKey: "wrong" } };
  const unknown = { keys: { accessKeyId: "nobody" } };
  checkFailure(
    await upload(fixture, "third", {}, wrong),
    "a wrong key",
    "StoreRefused",
    /SignatureDoesNotMatch.*check the credentials in the store's Secret, or/,
  );
  checkFailure(
    await upload(fixture, "third", {}, unknown),
    "an unknown key",
    "StoreRefused",
    /UserNotFound.*check the credentials in the store's Secret, or/,
  );
  checkFailure(
    await upload(fixture, "third", {}, { bucket: "nowhere" }),
    "a missing bucket",
    "StoreInvalid",
    /NoSuchBucket.*create the bucket/,
  );
  const dataDir = freshFolder("untouched");
  checkFailure(
    await restore(fixture, backupKey("first"), dataDir, wrong),
    "a restore with a wrong key",
    "StoreRefused",
    /SignatureDoesNotMatch/,
  );
  let isStopped = false;
  const broken = await upload(fixture, "third", {
    onLine: (line) => {
      if (isStopped || !/^sending part .*: done/.test(line)) return;
      isStopped = true;
      void gateway.stop();
    },
  });
  checkFailure(broken, "a store that goes down in the middle", "StoreUnreachable", /sending part|aborting|starting/, 1);
  checkFailure(await upload(fixture, "fourth"), "a store that is down", "StoreUnreachable", /looking up .* failed/, 1);
  checkFailure(
    await restore(fixture, backupKey("first"), dataDir),
    "a restore from a store that is down",
    "StoreUnreachable",
    /looking up/,
    1,
  );
  verdicts.check(readdirSync(dataDir).length === 0, "no volume was touched");
  await gateway.restart();
  const outcome = await upload(fixture, "third", {}, { keyFile: goldenPath("snapshots/keys100.key.txt") });
  const encryptedBackup = requireUploaded(outcome);
  verdicts.check(
    encryptedBackup.revision > 0,
    `when the store is back, the same backup is taken, encrypted; ${memoryText(outcome)}`,
  );
  const fileHeader = readFileSync(gateway.file(`team-a/${encryptedBackup.key}`))
    .subarray(0, 18)
    .toString();
  verdicts.check(
    fileHeader === "age-encryption.org" && outcome.rssMax < MAX_RSS_BYTES,
    "the backup is not stored in plaintext",
  );
}

/** Kills uploads at several stages and runs them again. Then checks that one of the backups can be deleted twice. */
async function checkKilledUploads(fixture: Fixture): Promise<void> {
  const killPoints = [/^taking a snapshot/, /^sending part 3 .*: done/, /^reading .* back/];
  for (const [n, killPoint] of killPoints.entries()) {
    const name = `killed-${String(n)}`;
    const killed = await upload(fixture, name, { onLine: (line, kill) => killPoint.test(line) && kill() });
    const retried = requireUploaded(await upload(fixture, name));
    const repeated = requireUploaded(await upload(fixture, name));
    const isDone =
      killed.exitCode === null && retried.backupName === name && repeated.completedAt === retried.completedAt;
    verdicts.check(
      isDone,
      `killed at ${String(killPoint)}, run again, and not repeated by a third run: ${retried.completedAt}`,
    );
  }
  const file = fixture.gateway.file(`team-a/${backupKey("killed-1")}`);
  const deletion = ["backup-delete", ...storeFlags(fixture), "--key", backupKey("killed-1")];
  for (let attempt = 1; attempt <= 2; attempt++) {
    const { result } = await operatorTool(deletion);
    verdicts.check(result?.ok === true, `deleted, attempt ${String(attempt)}`);
  }
  const remaining = readdirSync(dirname(dirname(file)));
  verdicts.check(
    !remaining.includes("killed-1") || readdirSync(dirname(file)).length === 0,
    "no file of the backup remains",
  );
}

async function runBackupTests(): Promise<void> {
  const startMs = performance.now();
  const gateway = await S3Gateway.start(freshFolder("s3"));
  const cutter = new ConnectionCutter();
  const proxy = await cutter.start(gateway.port);
  const cluster = await Cluster.create({ binary, size: 3, flags: FLAGS });
  const fixture = { cluster, gateway, proxy, cutter };
  let isDone = false;
  try {
    await cluster.start();
    const first = await backupUnderWrites(fixture);
    await checkRestores(fixture);
    await checkEtcdSnapshotRestore(fixture);
    await checkInvalidBackups(fixture, first);
    await shrink((await cluster.leader()).client);
    await checkStoreFailures(fixture);
    await checkKilledUploads(fixture);
    isDone = true;
  } finally {
    proxy.stop();
    await gateway.stop();
    await cluster.destroy(values.keep || !isDone);
    if (values.keep || !isDone) console.log(`files are kept in ${folder}`);
    else rmSync(folder, { recursive: true, force: true });
    console.log(`${((performance.now() - startMs) / 1000).toFixed(0)} s in all`);
  }
}

await verdicts.conclude(runBackupTests);
