import { deepStrictEqual, ok } from "node:assert";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { parseJobResult } from "#/operator/types/jobs/job-result.ts";
import { kvorumTool } from "../shared/server-tools.ts";
import { checkRestored } from "./etcdutl-loads.ts";
import type { Load } from "./feature.ts";
import { programLoad, type Program } from "./program-load.ts";
import type { Testbed } from "./testbed.ts";

const KEY = "ns/x/uid/nightly/snapshot.db";

/** Takes, uploads and verifies a backup. Its hash must equal that of the member, and therefore that of etcd. */
export async function backupLoad(testbed: Testbed): Promise<Load> {
  const { member } = testbed;
  const source = [`--endpoint=${member.clientUrl}`, `--peer-port=${new URL(member.peerUrl).port}`];
  const names = ["--backup=nightly", "--cluster-uid=uid", `--work-folder=${testbed.folder}`];
  return programLoad(testbed, {
    ...(await job(testbed, "backup-upload", [...source, ...names])),
    before: () => emptyFolder(storeFolder(testbed)),
    verify: () => testbed.once("backup", () => Promise.resolve({})),
  });
}

/** Restores the backup to a volume. A member must then serve all keys from it. */
export async function restoreJobLoad(testbed: Testbed): Promise<Load> {
  await testbed.once("backup", async () => (await backupLoad(testbed)).run(1));
  const folder = join(testbed.folder, "volume");
  const pod = ["--pod=x-0", "--seed-pod=x-0", "--peer-host-suffix=localhost", "--cluster-uid=restored"];
  return programLoad(testbed, {
    ...(await job(testbed, "restore-fetch", [...pod, `--data-dir=${join(folder, "data")}`])),
    before: () => emptyFolder(join(folder, "data")),
    verify: () => checkRestored(testbed, folder),
  });
}

async function job(testbed: Testbed, name: string, flags: readonly string[]): Promise<Program> {
  const { revision, hash } = await testbed.snapshot();
  const common = [
    `--store=file://${storeFolder(testbed)}`,
    `--key=${KEY}`,
    `--result-file=${join(testbed.folder, "result")}`,
  ];
  return {
    command: [...kvorumTool(testbed.server.binary, "kvorum-operator"), name, ...common, ...flags],
    check: (output) => {
      const result = parseJobResult(output);
      ok(result && "hashKV" in result, output);
      deepStrictEqual([result.revision, result.hashKV], [revision, hash]);
    },
  };
}

function storeFolder({ folder }: Testbed): string {
  return join(folder, "backups");
}

function emptyFolder(path: string): void {
  rmSync(path, { recursive: true, force: true });
  mkdirSync(path, { recursive: true });
}
