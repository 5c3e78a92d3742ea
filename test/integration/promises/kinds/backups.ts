import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect } from "vitest";
import { manifestKey } from "#/operator/types/backup/backup-layout.ts";
import { parseManifest } from "#/operator/types/backup/manifest.ts";
import { predecessors } from "#/operator/types/backup/predecessors.ts";
import { hexId } from "#/server/lib/base/ids.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { CLUSTER_UID, runBuilt, startBuiltMember } from "../members.ts";
import { readKeys, SAMPLE_FLAGS, writeSample } from "../sample-data.ts";
import { HERE, type SampleKind } from "../sample.ts";
import { expectOpens, readAndEnd, startWithSample } from "./data-dirs.ts";

const DATA_FLAG = `--data-dir=${HERE}/data`;
const KEY = "ns/x/uid/nightly/snapshot.db";

/** A backup with its manifest, which has format 2 if the backup is compressed. */
export function backup(compression?: "zstd"): SampleKind {
  return {
    async write(root) {
      const member = await startWithSample(root);
      await upload(root, member, ".", ...(compression ? [`--compression=${compression}`] : []));
      return readAndEnd(member, "stop");
    },
    async check(root, contents) {
      const lines = runJob(root, "backup-verify", ".", KEY).split("\n");
      const result: unknown = JSON.parse(lines.find((line) => line.includes('"ok":true')));
      const manifest = JSON.parse(readFileSync(manifestKey(KEY), "utf8")) as Record<string, unknown>;
      // A verification reports the cluster ID only if it has read the manifest.
      const { clusterID, sha256, sizeBytes, uncompressedBytes, revision, hashKV } = manifest;
      expect(result).toMatchObject({ clusterID, sha256, sizeBytes, revision, hashKV });
      if (compression) {
        expect(manifest).toMatchObject({ formatVersion: 2, compression });
        expect(result).toMatchObject({ uncompressedBytes });
      }
      const pod = ["--pod=x-0", "--seed-pod=x-0", "--peer-host-suffix=localhost", `--cluster-uid=${CLUSTER_UID}`];
      runJob(root, "restore-fetch", ".", KEY, ...pod, DATA_FLAG);
      await expectOpens(root, HERE, contents);
    },
  };
}

/** The backups of two clusters of one name. Only the second one's manifest tells that it descends from the first. */
export const descent: SampleKind = {
  async write(root) {
    const [parent, heir] = [await startBuiltMember(root), await startBuiltMember(root)];
    for (const store of ["parent", "heir"]) mkdirSync(store);
    await upload(root, parent, "parent");
    const ancestors = [{ id: await clusterIdOf(parent), until: new Date().toISOString() }];
    await upload(root, heir, "heir", `--ancestors=${JSON.stringify(ancestors)}`);
    return ancestors;
  },
  async check(_root, ancestors) {
    const [parent, heir] = ["parent", "heir"].map((uid) => {
      const { manifest } = parseManifest(readFileSync(join(uid, manifestKey(KEY)), "utf8"));
      return { uid, manifests: [manifest], latest: manifest };
    });
    expect(heir.latest.ancestors).toEqual(ancestors);
    expect([...predecessors(heir, [parent, heir])]).toEqual([parent]);
  },
};

/** A data directory that `etcdutl` has restored from a backup, and that no member has used yet. */
export const restored: SampleKind = {
  async write(root) {
    const [member, store] = [await startWithSample(root), tempFolder()];
    await upload(root, member, store);
    runBuilt(root, "etcdutl", "snapshot", "restore", join(store, KEY), DATA_FLAG);
    return readAndEnd(member, "stop");
  },
  check: (root, contents) => expectOpens(root, HERE, contents),
};

/** A backup of an empty cluster, and the archive's segments with all later changes. */
export const archive: SampleKind = {
  async write(root) {
    const member = await startBuiltMember(root, undefined, ...SAMPLE_FLAGS);
    const clusterId = await clusterIdOf(member);
    const source = [storeFlag("."), "--cluster-uid=uid", `--cluster-id=${clusterId}`, `--endpoint=${member.clientUrl}`];
    const settings = ["--namespace=ns", "--cluster=x", "--period=1s", "--keep=1h", "--port=0"];
    const archiver = spawn(join(root, "dist/bin/kvorum-operator"), ["archive", ...source, ...settings], {
      stdio: "ignore",
    });
    atEnd(() => archiver.kill("SIGKILL"));
    await expect.poll(() => hasSegment("")).toBe(true);
    await upload(root, member, ".");
    await writeSample(member.client, "archived");
    const { revision, kvs } = await readKeys(member.client);
    await expect.poll(() => hasSegment(`-${String(revision).padStart(16, "0")}-`)).toBe(true);
    archiver.kill();
    await once(archiver, "exit");
    return { clusterId, kvs };
  },
  async check(root, { clusterId, kvs }) {
    const key = "ns/x/from-archive/rebuilt/snapshot.db";
    const names = ["--backup=rebuilt", "--cluster-uid=from-archive", `--cluster-id=${clusterId}`];
    runJob(root, "backup-upload", ".", key, ...names, "--from-archive={}");
    runBuilt(root, "etcdutl", "snapshot", "restore", key, DATA_FLAG);
    const copy = await startBuiltMember(root, HERE, ...SAMPLE_FLAGS);
    expect((await readKeys(copy.client)).kvs).toEqual(kvs);
  },
};

function hasSegment(namePart: string): boolean {
  return readdirSync(".", { recursive: true }).some((name) => name.includes(namePart) && name.endsWith(".seg"));
}

async function upload(root: string, member: ClusterMember, store: string, ...flags: readonly string[]): Promise<void> {
  const source = [`--endpoint=${member.clientUrl}`, `--peer-port=${new URL(member.peerUrl).port}`];
  const names = ["--backup=nightly", "--cluster-uid=uid", `--cluster-id=${await clusterIdOf(member)}`];
  runJob(root, "backup-upload", store, KEY, ...source, ...names, ...flags);
}

function runJob(root: string, command: string, store: string, key: string, ...flags: readonly string[]): string {
  const result = `--result-file=${join(tempFolder(), "result")}`;
  return runBuilt(root, "kvorum-operator", command, storeFlag(store), `--key=${key}`, result, ...flags);
}

function storeFlag(folder: string): string {
  return `--store=file://${resolve(folder)}`;
}

async function clusterIdOf({ client }: ClusterMember): Promise<string> {
  return hexId((await client.status()).header?.clusterId ?? 0n);
}
