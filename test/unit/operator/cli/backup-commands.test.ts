import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { segmentKey } from "#/operator/backup/archive/segment-name.ts";
import { manifestKey, snapshotKey } from "#/operator/types/backup/backup-layout.ts";
import { parseJobResult, type JobResult } from "#/operator/types/jobs/job-result.ts";
import { operatorMain } from "#/operator/cli/operator-command.ts";
import {
  backupCommand,
  DATA_FOLDER,
  fetchCommand,
  FETCHED_FOLDER,
  findCommand,
  restoreCommand,
  type BackupTask,
} from "#/operator/resources/jobs/backup-commands.ts";
import { usedRevisions } from "#/operator/plan/restore/used-revisions.ts";
import { restoreJob } from "#/operator/resources/restore/restore-job.ts";
import { storeAccess, type StoreAccess } from "#/operator/resources/jobs/store-access.ts";
import type { EtcdBackupStore } from "#/operator/types/store/etcd-backup-store.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { fakeEtcd } from "#/test/support/operator/fake-etcd.ts";
import { fakeS3, type FakeS3 } from "#/test/support/backup/fake-s3.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { BUCKET, etcdBackupStore, etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/**
 * These tests take the commands that the resource builders generate for Jobs and init containers, and run them through
 * the operator's CLI as a pod would. This catches a flag that only one of the two sides supports.
 */
const goldenSnapshot = Buffer.from(goldenFile("snapshots/keys100.db"));
const key = snapshotKey({ namespace: "ns", cluster: "x", clusterUid: "uid-x", backup: "nightly" });
const UPLOAD = {
  purpose: "upload",
  key,
  backup: "nightly",
  backupUid: "b-uid",
  clusterUid: "uid-x",
  clusterId: "9",
} as const;
const cluster = { metadata: { name: "y", namespace: "ns", uid: "uid-y" }, spec: {} } as EtcdCluster;

/** Returns a Job's store access settings. A temporary folder holds the credentials that the kubelet would mount. */
function storeAccessFor(fake: FakeS3): StoreAccess {
  const credentialsSecretRef = { name: "keys" };
  const s3 = {
    bucket: "b",
    prefix: "team",
    endpoint: fake.endpoint,
    region: "eu-1",
    forcePathStyle: true,
    credentialsSecretRef,
  };
  const access = storeAccess({ spec: { s3 } } as EtcdBackupStore, "Write");
  const mounts = tempFolder();
  mkdirSync(join(mounts, "s3-credentials"));
  for (const name of ["accessKeyId", "secretAccessKey"])
    writeFileSync(join(mounts, "s3-credentials", name), "kvorum\n");
  return { ...access, args: access.args.map((arg) => arg.replace("/etc/kvorum", mounts)) };
}

interface CommandOutcome {
  readonly exitCode: number;
  readonly result: JobResult | undefined;
  readonly output: string;
}

async function run([, ...args]: readonly string[], extraArgs: readonly string[] = []): Promise<CommandOutcome> {
  const resultFile = join(tempFolder(), "termination-log");
  writeFileSync(resultFile, "");
  let output = "";
  const write = (text: string): void => {
    output += text;
  };
  const exitCode = await operatorMain([...args, ...extraArgs, "--result-file", resultFile], { out: write, err: write });
  return { exitCode, result: parseJobResult(output), output };
}

async function startFakeMember(): Promise<string> {
  const { endpoint } = await fakeEtcd({
    maintenance: {
      status: () => ({ header: { clusterId: 9n, memberId: 2n }, leader: 1n, version: "3.6.16", dbSize: 4096n }),
      async *snapshot() {
        yield { blob: goldenSnapshot };
      },
    },
    kv: { range: () => ({}) },
  });
  return endpoint;
}

test("the generated commands upload, verify, restore and delete a backup", async () => {
  const fake = await fakeS3();
  const access = storeAccessFor(fake);
  const commandFor = (backupTask: BackupTask): readonly string[] => backupCommand(backupTask, access);
  const upload = { ...UPLOAD, endpoint: await startFakeMember() };
  const workFolderArgs = ["--work-folder", tempFolder()];

  const uploaded = await run(commandFor(upload), workFolderArgs);
  expect(uploaded).toMatchObject({ exitCode: 0, result: { ok: true, command: "backup-upload", revision: 14, key } });
  expect(uploaded.result).toMatchObject({ uri: `s3://b/team/${key}` });
  expect([...fake.objects.keys()].toSorted()).toEqual([`team/${manifestKey(key)}`, `team/${key}`]);
  const sha256 =
    uploaded.result?.ok === true && uploaded.result.command === "backup-upload" ? uploaded.result.sha256 : "";

  const verified = await run(commandFor({ purpose: "verify", key, sha256 }), workFolderArgs);
  expect(verified).toMatchObject({ exitCode: 0, result: { ok: true, sha256, clusterID: "9" } });

  const found = await run(findCommand({ namespace: "ns", cluster: "x" }, access));
  expect(found).toMatchObject({ exitCode: 0, result: { ok: true, command: "backup-find", key, sha256, revision: 14 } });

  const [data, fetched] = [tempFolder(), tempFolder()];
  const withLocalFolders = (command: readonly string[]) =>
    command.map((arg) => arg.replace(FETCHED_FOLDER, fetched).replace(DATA_FOLDER, data));
  const fetch = withLocalFolders(fetchCommand({ key, sha256 }, access));
  expect(await run(fetch)).toMatchObject({ exitCode: 0, result: { ok: true, command: "backup-verify", sha256 } });
  const restore = withLocalFolders(restoreCommand(cluster, { key }));
  expect(await run(restore, ["--pod=y-1"])).toMatchObject({ exitCode: 0, result: { ok: true, outcome: "NotSeed" } });
  expect(readdirSync(data)).toEqual([]);
  expect(await run(restore)).toMatchObject({
    exitCode: 0,
    result: { ok: true, outcome: "Restored", clusterUid: "uid-y", memberName: "y-0", revision: 1_000_000_014 },
  });
  expect(readdirSync(data).toSorted()).toEqual(["member", "restored.json"]);
  writeFileSync(join(data, "owner.json"), "{}");
  expect(await run(restore)).toMatchObject({ exitCode: 0, result: { ok: true, outcome: "Owned" } });

  expect(await run(commandFor({ purpose: "delete", key }))).toMatchObject({ exitCode: 0, result: { ok: true } });
  expect(fake.objects.size).toBe(0);
});

test("a manifest records the ancestors, and a restore starts above the store's archive", async () => {
  const fake = await fakeS3();
  const access = storeAccessFor(fake);
  const ancestors = [{ id: "c1", until: "2026-11-01T02:00:00Z" }];
  const upload = { ...UPLOAD, endpoint: await startFakeMember(), ancestors };
  await run(backupCommand(upload, access), ["--work-folder", tempFolder()]);
  const manifest = fake.objects.get(`team/${manifestKey(key)}`);
  expect(JSON.parse(String(manifest)).ancestors).toEqual(ancestors);
  const timeline = { namespace: "ns", cluster: "x", clusterUid: "later", clusterId: "a" };
  fake.objects.set(`team/${segmentKey(timeline, { first: 3e9, last: 3e9 + 5, timeMs: 1 }, "0".repeat(8))}`, manifest);

  const [data, fetched] = [tempFolder(), tempFolder()];
  const runLocally = (command) =>
    run(command.map((arg) => arg.replace(FETCHED_FOLDER, fetched).replace(DATA_FOLDER, data)));
  await runLocally(fetchCommand({ key }, access, ["ns/x", "ns/y"]));
  expect((await runLocally(restoreCommand(cluster, { key }))).result).toMatchObject({ revision: 4e9 + 5 });
});

test("a backup from another cluster's member at the same address fails and is not retryable", async () => {
  const fake = await fakeS3();
  const foreign = { ...UPLOAD, endpoint: await startFakeMember(), clusterId: "8" };
  const { exitCode, result } = await run(backupCommand(foreign, storeAccessFor(fake)), ["--work-folder", tempFolder()]);
  expect({ exitCode, result }).toMatchObject({
    exitCode: 2,
    result: { ok: false, error: { code: "Foreign", retryable: false } },
  });
  expect(fake.objects.size).toBe(0);
});

test("a failure is printed as the last line, and the exit code shows whether it is retryable", async () => {
  const fake = await fakeS3(({ key: object }) =>
    object.includes("refused") ? [403, "InvalidAccessKeyId"] : undefined,
  );
  const access = storeAccessFor(fake);
  const missing = await run(backupCommand({ purpose: "verify", key }, access), ["--work-folder", tempFolder()]);
  expect(missing).toMatchObject({
    exitCode: 2,
    result: { ok: false, error: { code: "BackupNotFound", retryable: false } },
  });
  const refused = await run(backupCommand({ purpose: "delete", key: "refused/snapshot.db" }, access));
  expect(refused).toMatchObject({ exitCode: 2, result: { ok: false, error: { code: "StoreRefused" } } });
  const unreachableUpload = { ...UPLOAD, endpoint: "127.0.0.1:1" };
  const down = await run(backupCommand(unreachableUpload, access), ["--work-folder", tempFolder()]);
  expect(down).toMatchObject({
    exitCode: 1,
    result: { ok: false, error: { code: "NoHealthyMember", retryable: true } },
  });
  const invalid = await run(backupCommand({ ...unreachableUpload, key: "elsewhere.db" }, access));
  expect(invalid).toMatchObject({ exitCode: 2, result: { ok: false, error: { code: "InvalidArguments" } } });
});

test.each([
  [["backup-upload", "--store=s3://b"], "required option '--key <key>' not specified"],
  [["backup-delete", "--store=s3://b", "--key=k", "extra"], "too many arguments"],
  [["backup-delete", "--store=s3://b", "--key=k", "--force"], "unknown option '--force'"],
])("%o is rejected with the reason", async (args, reason) => {
  let output = "";
  const write = (text: string): void => {
    output += text;
  };
  expect(await operatorMain(args, { out: write, err: write })).toBe(2);
  expect(output).toContain(reason);
});

test("revisions do not decrease when the first member's disk is lost and the backup predates an earlier restore", async () => {
  const [fetched, data] = [tempFolder(), tempFolder()];
  writeFileSync(join(fetched, "old.db"), goldenSnapshot);
  const seeding = { request: { id: "r" }, snapshot: { storeRef: { name: "s" }, key: "old.db" } };
  const restored = { ...etcdCluster(), status: { seeding, highestRevision: 1_000_000_500 } };
  const used = usedRevisions(restored, "old.db", { clusters: [restored], backups: [], schedules: [], restores: [] });
  const job = restoreJob(restored, { store: etcdBackupStore(BUCKET), key: "old.db", used }, PLATFORM);
  const { command = [], env = [] } = job.spec.template.spec.containers[0] ?? {};
  for (const variable of env) if ("value" in variable) vi.stubEnv(variable.name, variable.value);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { result } = await run(command.map((arg) => arg.replace(FETCHED_FOLDER, fetched).replace(DATA_FOLDER, data)));
  expect(result).toMatchObject({ revision: 2_000_000_500 });
});

test("a new EtcdBackup with the name of an old one does not report, replace or delete the old snapshot", async () => {
  const fake = await fakeS3();
  const commandFor = (backupTask: BackupTask): readonly string[] => backupCommand(backupTask, storeAccessFor(fake));
  const upload = { ...UPLOAD, endpoint: await startFakeMember() };
  const workFolderArgs = ["--work-folder", tempFolder()];
  await run(commandFor(upload), workFolderArgs);
  const again = await run(commandFor({ ...upload, backupUid: "new-uid" }), workFolderArgs);
  expect(again.result).toMatchObject({ ok: false, error: { code: "BackupExists" } });
  expect(await run(commandFor({ purpose: "delete", key, backupUid: "new-uid" }))).toMatchObject({ exitCode: 0 });
  expect(fake.objects.size).toBe(2);
  await run(commandFor({ purpose: "delete", key, backupUid: UPLOAD.backupUid }));
  expect(fake.objects.size).toBe(0);
});
