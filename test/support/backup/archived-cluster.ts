import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { generateIdentity } from "age-encryption";
import { ArchiveStore } from "#/operator/backup/archive/archive-store.ts";
import { Archiver } from "#/operator/backup/archive/archiver.ts";
import { readCatalogs } from "#/operator/backup/archive/catalog.ts";
import { createJobDependencies } from "#/operator/backup/job/job-dependencies.ts";
import { StoreError } from "#/operator/backup/store/object-store.ts";
import { takeBackup } from "#/operator/backup/operations/take-backup.ts";
import { VolumeStore } from "#/operator/backup/store/volume-store.ts";
import { changeFeed } from "#/operator/etcd/change-feed.ts";
import { hexId } from "#/operator/types/hex-id.ts";
import { Client } from "#/server/client/client.ts";
import { decodeLease } from "#/server/state/lease/lease-record.ts";
import { decodeRecord } from "#/server/state/mvcc/record-codec.ts";
import { fetchStoredSnapshot } from "#/operator/backup/snapshot/fetch-stored-snapshot.ts";
import { readDatabase } from "#/server/storage/snapshot/snapshot-file.ts";
import { startCluster } from "../members/start-members.ts";
import { atEnd } from "../harness/lifetime.ts";
import { tempFolder } from "../harness/temp-folder.ts";
import { waitUntil } from "../time/wait-until.ts";

/** A store in a folder that simulates the archive storage tier of a bucket. */
class TieredStore extends VolumeStore {
  /** Keys that are listed as archived. */
  archived = new Set();
  /** The archived keys that are readable again, as in S3 after a restore. */
  thawed = new Set();
  listings = 0;

  async *list(prefix) {
    if (prefix.startsWith("_archive/")) this.listings++;
    for await (const object of super.list(prefix)) yield { ...object, isArchived: this.archived.has(object.key) };
  }

  read(key, position, length) {
    const isFrozen = this.archived.has(key) && !this.thawed.has(key);
    return isFrozen
      ? Promise.reject(new StoreError("Archived", `${key} is archived`))
      : super.read(key, position, length);
  }
}

/**
 * A test fixture for the archive, which holds every change of a cluster in files called segments. It consists of a real
 * member, an encrypted backup store in a folder, and archivers that run in this process.
 */
export class ArchivedCluster {
  folder = tempFolder();
  root = join(this.folder, "store");
  keyFile = join(this.folder, "key.txt");
  /** The dependencies of a backup Job, such as the disk. */
  world = createJobDependencies(() => {});
  store = new TieredStore(this.world.disk, this.root);
  isStoreDown = false;
  #backups = 0;

  static async start(binary) {
    const archivedCluster = new ArchivedCluster();
    mkdirSync(archivedCluster.root);
    writeFileSync(archivedCluster.keyFile, await generateIdentity());
    archivedCluster.cluster = await startCluster({ binary, size: 1, flags: ["--unsafe-no-fsync"] });
    archivedCluster.client = new Client({ endpoints: archivedCluster.cluster.endpoints });
    atEnd(() => archivedCluster.client.close());
    const { header } = await archivedCluster.client.maintenance.status({});
    archivedCluster.timeline = { namespace: "ns", cluster: "x", clusterUid: "uid", clusterId: hexId(header.clusterId) };
    return archivedCluster;
  }

  /** Starts an archiver and waits until the archive has a segment. */
  async startArchiver(options = {}) {
    const feed = changeFeed({ endpoints: this.cluster.endpoints }, this.timeline.clusterId);
    const put = (key, source) =>
      this.isStoreDown
        ? Promise.reject(new StoreError("Unavailable", "the store is down"))
        : this.store.put(key, source);
    const unreliable = new Proxy(this.store, {
      get: (store, name) => (name === "put" ? put : store[name]?.bind?.(store)),
    });
    const store = new ArchiveStore(async () => unreliable, this.keyFile, this.world);
    const defaults = {
      timeline: this.timeline,
      feed,
      store,
      periodMs: 50,
      retentionMs: 3_600_000,
      scanIntervalMs: 200,
      log() {},
    };
    const archiver = new Archiver({ ...defaults, ...options });
    const controller = new AbortController();
    const running = archiver.run(controller.signal).finally(() => feed.close());
    const stop = () => ((this.isStoreDown = false), controller.abort(), running);
    atEnd(stop);
    await waitUntil("a segment is stored", async () => (await this.segments()).length > 0 || undefined);
    return { archiver, stop };
  }

  async segments() {
    return (await readCatalogs(this.store, this.timeline))[0]?.segments ?? [];
  }

  async revision() {
    return Number((await this.client.kv.range({ key: Buffer.from("?") })).header.revision);
  }

  /** Waits until the archive contains the member's current revision, and returns that revision. */
  async archived() {
    const revision = await this.revision();
    await waitUntil(
      `${revision} is archived`,
      async () => (await this.segments()).some(({ last }) => last >= revision) || undefined,
      { everyMs: 20 },
    );
    return revision;
  }

  /** Takes a backup from the member. With `fromArchive`, rebuilds the backup from the archive instead. */
  backUp(fromArchive) {
    const location = {
      ...this.timeline,
      backup: `b${++this.#backups}`,
      ...(fromArchive && { clusterUid: "from-archive" }),
    };
    const { clientUrl: endpoint, peerUrl } = this.cluster.member(0);
    const { store, keyFile, world: dependencies, folder: workFolder } = this;
    return takeBackup({
      location,
      endpoints: [{ endpoint, peerUrl }],
      fromArchive,
      store,
      keyFile,
      workFolder,
      dependencies,
    });
  }

  /** Downloads a stored snapshot to `path`, and returns its live keys and its leases. The file stays in place. */
  async contentOf({ key, sizeBytes }, path = join(this.folder, "read.db")) {
    const { store, keyFile, world: dependencies } = this;
    await fetchStoredSnapshot({
      store,
      object: { key, size: sizeBytes },
      path,
      expected: { name: key },
      keyFile,
      dependencies,
    });
    const file = await dependencies.disk.open(path, "read");
    const rows = (await Array.fromAsync(readDatabase(file))).flat();
    await file.close();
    const kvs = rows
      .filter((row) => row.bucket === "key" && row.key.length === 17)
      .map(({ value }) => decodeRecord(value));
    const leases = rows.filter(({ bucket }) => bucket === "lease").map(({ value }) => decodeLease(value));
    return { keys: keyLines(kvs), leases };
  }
}

const text = (bytes) => Buffer.from(bytes).toString();

/** Formats key-value pairs as sorted lines that are easy to compare. */
export function keyLines(kvs) {
  return kvs
    .map((kv) => [text(kv.key), text(kv.value), kv.createRevision, kv.modRevision, kv.version, kv.lease].join(" "))
    .toSorted();
}
