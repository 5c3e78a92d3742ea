import { execFile } from "node:child_process";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { ClusterUnderTest } from "./cluster-under-test.ts";

interface HashKv {
  readonly hash: number;
  readonly hashRevision: number;
}

/** Waits until three members are serving, and takes a snapshot of each. */
export async function takeSnapshots({ observer }: ClusterUnderTest): Promise<readonly Buffer[]> {
  await waitUntil("three members are serving", () => observer.servingMembers().length === 3 || undefined);
  return Promise.all(
    observer.servingMembers().map(async ({ client }) => {
      const blobs: Uint8Array[] = [];
      for await (const { blob } of client.maintenance.snapshot({})) blobs.push(blob);
      return Buffer.concat(blobs);
    }),
  );
}

/**
 * Returns the HashKV that upstream etcdutl computes for each member's snapshot, at the given revision or the latest
 * one.
 */
export async function etcdutlHashes(cluster: ClusterUnderTest, revision = 0): Promise<readonly number[]> {
  const hashes = await Promise.all((await takeSnapshots(cluster)).map((snapshot) => hashKv(snapshot, revision)));
  return hashes.map(({ hash }) => hash);
}

/**
 * Restores a snapshot with etcdutl, and returns the HashKV of the restored data. The restore bumps the revision to
 * `revision` and marks it as compacted.
 */
export async function restoredHash(snapshot: Buffer, revision: number): Promise<number> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "kvorum-restored-"));
  writeFileSync(join(folder.path, "db"), snapshot);
  const bumpFlag = `--bump-revision=${String(revision - (await hashKv(snapshot)).hashRevision)}`;
  await etcdutl(folder.path, "snapshot", "restore", "db", "--data-dir=data", bumpFlag, "--mark-compacted");
  return (await hashKv(readFileSync(join(folder.path, "data/member/snap/db")))).hash;
}

async function hashKv(database: Buffer, revision = 0): Promise<HashKv> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "kvorum-hash-"));
  writeFileSync(join(folder.path, "db"), database);
  return JSON.parse(
    await etcdutl(folder.path, "hashkv", "db", `--rev=${String(revision)}`, "--write-out=json"),
  ) as HashKv;
}

async function etcdutl(cwd: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(join(releasedEtcdBinaries(), "etcdutl"), args, { cwd })).stdout;
}
