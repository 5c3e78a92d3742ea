import { execFile } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { verifyBackup } from "#/operator/backup/operations/verify-backup.ts";
import { fetchedSnapshotPath } from "#/operator/types/backup/backup-layout.ts";
import { parseJobResult } from "#/operator/types/jobs/job-result.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { ArchivedCluster } from "#/test/support/backup/archived-cluster.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

test("a rehearsal (a test restore) passes for a valid backup, and reports a wrong hash or a member that cannot start", async () => {
  const cluster = await ArchivedCluster.start(serverBinary("kvorum"));
  await cluster.client.kv.put({ key: Buffer.from("a"), value: Buffer.from("1") });
  const { key, revision, hashKV } = await cluster.backUp();
  const keepFolder = tempFolder();
  await verifyBackup({
    store: cluster.store,
    keyFile: cluster.keyFile,
    dependencies: cluster.world,
    key,
    workFolder: cluster.folder,
    keepFolder,
  });
  const rehearse = async (hash, ...serverFlags) => {
    const [clientPort, peerPort] = await freePorts(2);
    const sourceFlags = [
      `--store=file://${keepFolder}`,
      `--key=${fetchedSnapshotPath(key)}`,
      `--revision=${revision}`,
      `--hash-kv=${hash}`,
    ];
    const memberFlags = [`--data-dir=${tempFolder()}`, `--client-port=${clientPort}`, `--peer-port=${peerPort}`];
    const args = ["rehearse", ...sourceFlags, ...memberFlags, "--", ...serverFlags];
    const program = join(repositoryRoot, "dist/bin/kvorum-operator");
    const output = await new Promise((resolve) =>
      execFile(program, args, { timeout: 20_000 }, (_, stdout) => resolve(stdout)),
    );
    return parseJobResult(output) ?? output;
  };
  expect(await rehearse(hashKV)).toMatchObject({ ok: true, revision });
  expect((await rehearse(1)).error).toMatchObject({
    code: "Damaged",
    message: expect.stringContaining(`the hash ${hashKV}`),
  });
  expect((await rehearse(hashKV, "--election-timeout=1")).error).toMatchObject({
    code: "MemberFailed",
    message: expect.stringContaining("election-timeout"),
  });
});
