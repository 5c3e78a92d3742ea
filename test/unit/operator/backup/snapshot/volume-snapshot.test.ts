import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { operatorMain } from "#/operator/cli/operator-command.ts";
import { backupCommand, DATA_FOLDER } from "#/operator/resources/jobs/backup-commands.ts";
import { snapshotKey } from "#/operator/types/backup/backup-layout.ts";
import { parseJobResult, type JobResult } from "#/operator/types/jobs/job-result.ts";
import { Compare_CompareTarget, KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { Cluster } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const STORE = "member/snap/db/store-0000000000000000";
const key = snapshotKey({ namespace: "ns", cluster: "x", clusterUid: "u", backup: "b" });

let cluster: Cluster;
/** The state that the member reported just before it was killed. */
let finalState: { readonly revision: number; readonly hashKV: number; readonly memberID: string };

/** Sets up a killed member whose store is at revision 2 and whose WAL holds three more revisions. */
beforeAll(async () => {
  cluster = await Cluster.create({ binary: serverBinary("source-3.7"), size: 1 });
  const member = cluster.member(0);
  const [store, earlyStoreCopy] = [join(member.dataDir, STORE), join(cluster.folder, "early")];
  await cluster.start();
  await member.client.put("a", "1");
  await member.stop();
  cpSync(store, earlyStoreCopy, { recursive: true });
  await cluster.start();
  await member.client.put("b", "2");
  await member.client.call(KV.method.txn, {
    compare: [
      { key: bytes("a"), target: Compare_CompareTarget.VALUE, targetUnion: { case: "value", value: bytes("1") } },
    ],
    success: [{ request: { case: "requestPut", value: { key: bytes("c"), value: bytes("3") } } }],
  });
  await member.client.call(KV.method.deleteRange, { key: bytes("a") });
  const { hash, header } = await member.client.hashKv(0n);
  finalState = { revision: 5, hashKV: hash, memberID: header?.memberId.toString(16) ?? "" };
  await member.kill();
  rmSync(store, { recursive: true });
  cpSync(earlyStoreCopy, store, { recursive: true });
}, 120_000);
afterAll(() => cluster.destroy());

function copyVolume(): string {
  const folder = tempFolder();
  cpSync(cluster.member(0).dataDir, folder, { recursive: true });
  return folder;
}

/** Backs up a member's volume by running the same command as the operator's backup Job. */
async function backUp(folder: string): Promise<JobResult | undefined> {
  const task = { key, endpoint: "", backup: "b", backupUid: "b", clusterUid: "u", clusterId: "9", claim: "data-x-1" };
  const access = { args: [`--store=file://${tempFolder()}`], volumes: [], volumeMounts: [] };
  const [, ...args] = backupCommand({ purpose: "upload", ...task }, access).map((arg) =>
    arg.replace(DATA_FOLDER, folder),
  );
  const [workFolder, lines] = [tempFolder(), [] as string[]];
  const write = (text: string): void => void lines.push(text);
  const extraArgs = [`--work-folder=${workFolder}`, `--result-file=${join(tempFolder(), "result")}`];
  await operatorMain([...args, ...extraArgs], { out: write, err: write });
  expect(readdirSync(workFolder)).toEqual([]);
  return parseJobResult(lines.join(""));
}

function modificationTimes(folder: string): readonly string[] {
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return names.map((name) => `${name} ${String(statSync(join(folder, name)).mtimeMs)}`);
}

test("a volume backup includes writes that were only in the WAL, and does not modify the volume", async () => {
  const folder = copyVolume();
  const before = modificationTimes(folder);
  const result = await backUp(folder);
  expect(result).toMatchObject({ ok: true, ...finalState });
  expect(result).not.toHaveProperty("logTrouble");
  expect(modificationTimes(folder)).toEqual(before);
});

test("backs up the store if the WAL is missing, and reports the missing WAL in the result", async () => {
  const folder = copyVolume();
  rmSync(join(folder, "member/wal"), { recursive: true });
  const logTrouble = expect.stringContaining("has lost its WAL") as string;
  expect(await backUp(folder)).toMatchObject({ ok: true, revision: 2, logTrouble });
});

test("a damaged store fails with VolumeUnreadable and an empty volume with VolumeEmpty, and neither is retried", async () => {
  const folder = copyVolume();
  const manifest = join(folder, STORE, readFileSync(join(folder, STORE, "CURRENT"), "utf8").trim());
  writeFileSync(manifest, "not what was written");
  expect(await backUp(folder)).toMatchObject({ error: { code: "VolumeUnreadable", retryable: false } });
  expect(await backUp(tempFolder())).toMatchObject({ error: { code: "VolumeEmpty", retryable: false } });
});

test("reports data from a newer release as foreign, not as damaged", async () => {
  const folder = copyVolume();
  writeFileSync(join(folder, "member/format"), "6\n");
  expect(await backUp(folder)).toMatchObject({ error: { code: "Foreign" } });
});
