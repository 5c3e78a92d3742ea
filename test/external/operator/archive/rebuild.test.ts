import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { hashKvOfFile } from "#/server/cli/etcdutl/hash-kv-of-file.ts";
import { ArchivedCluster, keyLines } from "#/test/support/backup/archived-cluster.ts";
import { HAS_LONG_CASES, TEST_SEED } from "#/test/support/harness/test-seed.ts";
import { run } from "#/test/support/members/etcd-binaries.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startEtcd } from "#/test/support/members/start-members.ts";
import { etcdBinaries } from "#/tools/programs/etcd-binaries.ts";

const STEP_COUNT = HAS_LONG_CASES ? 200 : 100;
const FAULT_COUNT = HAS_LONG_CASES ? 16 : 6;
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

const keyNumber = fc.integer({ min: 10, max: 49 });
const put = fc.record({
  name: keyNumber,
  value: fc.string({ maxLength: 20 }),
  lease: fc.option(fc.nat(3), { freq: 2 }),
});
const puts = fc.uniqueArray(put, { selector: (entry) => entry.name, minLength: 1, maxLength: 6 });
const period = fc.constantFrom(20, 50, 200);
const step = fc.oneof(
  { weight: 20, arbitrary: fc.record({ kind: fc.constant("Txn"), puts, deleted: fc.option(keyNumber) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("DeleteRange"), name: keyNumber, count: fc.nat(12) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("Revoke"), lease: fc.nat(3) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("Compact"), share: fc.nat(100) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constantFrom("BackUp", "RestartArchiver"), periodMs: period }) },
);

const fault = fc.record({
  kind: fc.constantFrom("Lose", "Flip", "Truncate", "Archive"),
  file: fc.constantFrom(".seg", ".seg", ".seg", "manifest.json", "snapshot.db"),
  at: fc.nat(1000),
  restart: fc.option(period),
});

const keyOf = (number) => Buffer.from(`k${number}`);

/**
 * Runs random steps against a cluster whose changes an archiver copies to a backup store. Each method is named after a
 * kind of step. Each compaction adds the cluster's contents at the compacted revision to `expected`.
 */
class History {
  expected = [];
  leases = new Map();
  grantedSeconds = new Map();

  constructor(cluster, archiver, revision) {
    Object.assign(this, { cluster, client: cluster.client, archiver, compacted: revision - 1 });
  }

  async Txn({ puts: entries, deleted }) {
    const success = [];
    for (const entry of entries) {
      const value = { key: keyOf(entry.name), value: Buffer.from(entry.value), lease: await this.#lease(entry.lease) };
      success.push({ request: { case: "requestPut", value } });
    }
    if (deleted !== null && entries.every((entry) => entry.name !== deleted))
      success.push({ request: { case: "requestDeleteRange", value: { key: keyOf(deleted) } } });
    await this.client.kv.txn({ success });
  }

  DeleteRange({ name: from, count }) {
    return this.client.kv.deleteRange({ key: keyOf(from), rangeEnd: keyOf(from + count) });
  }

  /** Waits for the archiver first, because it cannot read the TTL of a lease that has already been revoked. */
  async Revoke({ lease }) {
    await this.cluster.archived();
    if (this.leases.has(lease)) await this.client.lease.leaseRevoke({ ID: this.leases.get(lease) });
    this.leases.delete(lease);
  }

  async Compact({ share }) {
    const newest = await this.cluster.archived();
    if (newest === this.compacted) return;
    const revision = BigInt((this.compacted += 1 + Math.floor(((newest - this.compacted - 1) * share) / 100)));
    const { kvs } = await this.client.kv.range({ ...ALL_KEYS, revision });
    await this.client.kv.compact({ revision, physical: true });
    // Hash a snapshot instead of calling HashKV. At the revision of a compaction, that call returns a hash of the
    // history that was removed.
    const path = join(this.cluster.folder, "original.db");
    run(join(etcdBinaries(), "etcdctl"), [
      `--endpoints=${this.cluster.cluster.endpoints[0]}`,
      "snapshot",
      "save",
      path,
    ]);
    const { hash } = await hashKvOfFile(path, this.compacted, 0);
    const ids = [...new Set(kvs.map(({ lease }) => lease).filter((id) => id !== 0n))].toSorted((a, b) =>
      a < b ? -1 : 1,
    );
    const leases = ids.map((id) => ({ id, ttlSeconds: this.grantedSeconds.get(id), remainingTtlSeconds: 0 }));
    this.expected.push({ revision: this.compacted, hashKV: hash, keys: keyLines(kvs), leases });
  }

  BackUp() {
    return this.cluster.backUp();
  }

  /** Starts the new archiver before it stops the old one, as a rolling update does. */
  async RestartArchiver({ periodMs }) {
    const previous = this.archiver;
    this.archiver = await this.cluster.startArchiver({ periodMs });
    await this.Txn({ puts: [{ name: 10, value: "overlap", lease: null }], deleted: null });
    await this.cluster.archived();
    await previous.stop();
  }

  async #lease(slot) {
    if (slot === null) return 0n;
    if (!this.leases.has(slot)) {
      const ID = BigInt(this.grantedSeconds.size + 1);
      await this.client.lease.leaseGrant({ ID, TTL: 1000n + ID });
      this.grantedSeconds.set(ID, 1000 + Number(ID));
      this.leases.set(slot, ID);
    }
    return this.leases.get(slot);
  }
}

describe.each(["source", "etcd"])("an archive of a cluster's changes (server: %s)", (server) => {
  test.each([TEST_SEED])(
    "rebuilds the contents that the cluster had when it was compacted at the target revision (seed %i)",
    async (seed) => {
      const cluster = await ArchivedCluster.start(serverBinary(server));
      const archiver = await cluster.startArchiver();
      await cluster.client.kv.put({ key: keyOf(10), value: Buffer.from("first") });
      const history = new History(cluster, archiver, (await cluster.backUp()).revision);
      await history.Compact({ share: 0 });
      for (const nextStep of await fc.sample(step, { seed, numRuns: STEP_COUNT }))
        await history[nextStep.kind](nextStep);
      await history.Compact({ share: 100 });
      expect(history.expected.length).toBeGreaterThan(3);
      const path = join(cluster.folder, "rebuilt.db");
      for (const expected of history.expected) {
        const manifest = await cluster.backUp({ revision: expected.revision });
        const { revision, hashKV } = manifest;
        expect({ revision, hashKV, ...(await cluster.contentOf(manifest, path)) }).toEqual(expected);
      }
      // Real etcd opens the last rebuilt snapshot and computes its hash independently.
      const { hashKV, revision } = history.expected.at(-1);
      const dataDir = join(cluster.folder, "restored");
      run(join(etcdBinaries(), "etcdutl"), ["snapshot", "restore", path, `--data-dir=${dataDir}`]);
      const restored = await startEtcd(dataDir);
      const [{ HashKV }] = JSON.parse(restored.etcdctl("endpoint", "hashkv", "-w", "json"));
      expect([HashKV.hash, HashKV.header.revision]).toEqual([hashKV, revision]);
    },
  );
});

/**
 * Applies a fault to one file of the archive or of a backup. The fault "Archive" moves the file to cold storage, where
 * it cannot be read. A snapshot is truncated instead of having a bit flipped, because only a rebuild would detect a
 * flipped bit.
 */
async function injectFault({ store, root }, { kind, file, at }) {
  const listed = [
    ...(await Array.fromAsync(store.list("_archive"))),
    ...(await Array.fromAsync(store.list("ns/x/uid/"))),
  ];
  const keys = listed.map(({ key }) => key).filter((key) => key.endsWith(file));
  const key = keys[at % keys.length];
  const [path, bytes] = [join(root, key), readFileSync(join(root, key))];
  const position = file === ".seg" ? at % bytes.length : 0;
  if (kind === "Lose") rmSync(path);
  else if (kind === "Archive") store.archived.add(key);
  else if (kind === "Flip" && file !== "snapshot.db") writeFileSync(path, bytes.with(position, bytes[position] ^ 1));
  else writeFileSync(path, bytes.subarray(0, bytes.length >> 1));
}

/**
 * Waits until the archiver has listed and read every segment again after a fault, and returns its state. By then the
 * archiver either reports the newest revision as recoverable or requests a backup.
 */
async function waitForRescan(cluster, archiver) {
  const listings = cluster.store.listings + 4 + 2 * Math.ceil((await cluster.segments()).length / 60);
  await expect.poll(() => cluster.store.listings, { timeout: 30_000 }).toBeGreaterThan(listings);
  return archiver.state();
}

// A flipped bit in a segment's encrypted file key gives KeyNotFound.
const toRefusedOutcome = (error) => {
  if (!["TargetNotCovered", "Damaged", "KeyNotFound", "ObjectArchived"].includes(error.code)) throw error;
  return "Refused";
};

test.each([TEST_SEED])(
  "with files that are lost, damaged or in cold storage, a rebuild either restores the exact contents or is refused (seed %i)",
  async (seed) => {
    const cluster = await ArchivedCluster.start(serverBinary("source"));
    const history = new History(cluster, await cluster.startArchiver({ scanIntervalMs: 50 }), 1);
    const writes = (await fc.sample(step, { seed, numRuns: 200 })).filter(
      ({ kind }) => kind === "Txn" || kind === "DeleteRange",
    );
    const writtenMs = new Map([[1, 0]]);
    const outcomes = new Set();
    const rebuildAndVerify = async (target) => {
      const manifest = await cluster.backUp(target);
      const { kvs } = await cluster.client.kv.range({ ...ALL_KEYS, revision: BigInt(manifest.revision) });
      expect((await cluster.contentOf(manifest)).keys).toEqual(keyLines(kvs));
      expect(manifest.revision).toBe(target.revision ?? manifest.revision);
      if (target.time) expect(writtenMs.get(manifest.revision)).toBeLessThanOrEqual(Date.parse(target.time));
      return "Exact";
    };
    await cluster.backUp();
    for (const nextFault of await fc.sample(fault, { seed, numRuns: FAULT_COUNT })) {
      for (const write of writes.splice(0, 4)) {
        const sentMs = Date.now();
        await history[write.kind](write);
        const revision = await cluster.archived();
        writtenMs.set(revision, writtenMs.get(revision) ?? sentMs);
      }
      await injectFault(cluster, nextFault);
      if (nextFault.restart !== null) {
        await history.archiver.stop();
        history.archiver = await cluster.startArchiver({ periodMs: nextFault.restart, scanIntervalMs: 50 });
      }
      const { archive, backupCause } = await waitForRescan(cluster, history.archiver.archiver);
      const recoverableTargets = [
        { revision: archive.revision },
        { time: archive.recoverableFrom },
        { time: archive.time },
      ];
      for (const target of recoverableTargets)
        if (Object.values(target)[0] !== undefined) await rebuildAndVerify(target);
      const newest = await cluster.revision();
      for (const revision of await fc.sample(fc.integer({ min: 1, max: newest + 1 }), {
        seed: nextFault.at,
        numRuns: 3,
        unbiased: true,
      }))
        outcomes.add(await rebuildAndVerify({ revision }).catch(toRefusedOutcome));
      if (backupCause !== undefined) await cluster.backUp();
      await expect.poll(() => history.archiver.archiver.state().archive.revision, { timeout: 30_000 }).toBe(newest);
    }
    expect(outcomes).toEqual(new Set(["Exact", "Refused"]));
  },
);
