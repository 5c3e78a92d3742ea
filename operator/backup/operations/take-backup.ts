import { join } from "node:path";
import {
  findSnapshotSources,
  readSnapshot,
  SnapshotSourceError,
  type ClientTls,
  type SourceEndpoint,
  type UserLogin,
} from "../../etcd/snapshot-source.ts";
import type { ArchiveTarget } from "../../types/backup/archive-schema.ts";
import { manifestKey, snapshotKey, type BackupLocation } from "../../types/backup/backup-layout.ts";
import type { HexId } from "../../types/hex-id.ts";
import { DAMAGED_SOURCE_NOTE, formatManifest, MANIFEST_FORMATS, type Manifest } from "../../types/backup/manifest.ts";
import { isVersionAtLeast } from "../../types/version-order.ts";
import { checkContent, type CheckedSnapshot } from "../snapshot/check-snapshot.ts";
import { shortRecipient } from "../encryption/detect-encryption.ts";
import type { EncryptionKeys } from "../encryption/encryption-keys.ts";
import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import { bytesSource, type ObjectStore } from "../store/object-store.ts";
import { writeChunks, type SpooledFile } from "../snapshot/spool.ts";
import { requireFreeSpace } from "../job/require-free-space.ts";
import { readStoredManifest } from "./stored-manifest.ts";
import { readBack } from "./verify-backup.ts";
import type { FetchedSnapshot } from "../snapshot/volume-snapshot.ts";
import { compressInPlace } from "../snapshot/zstd-file.ts";

/** The free space that a pod's disk must have in addition to the snapshot itself. */
const RESERVED_BYTES = 64 * 1024 * 1024;

export interface TakeBackupOptions {
  readonly location: BackupLocation;
  /** The UID of the EtcdBackup. An earlier EtcdBackup with the same name may have left a snapshot at the same key. */
  readonly backupUid?: string | undefined;
  readonly endpoints: readonly SourceEndpoint[];
  /** The volume of a stopped member, to read instead of requesting a snapshot from a running member. */
  readonly dataFolder?: string | undefined;
  /** The point in time to rebuild from the store's archive, instead of requesting a snapshot from a member. */
  readonly fromArchive?: ArchiveTarget | undefined;
  /**
   * The cluster ID that the members must have. It detects that the cluster has been replaced by another with the same
   * name.
   */
  readonly clusterId?: HexId | undefined;
  /** Whether to accept a member without a quorum, such as the last survivor of a cluster. */
  readonly allowWithoutQuorum?: boolean;
  /** Whether a restore, a recovery or a rejoin replaces this data. */
  readonly isReplacedData?: boolean | undefined;
  readonly ancestors?: Manifest["ancestors"];
  /** The TLS settings for members that serve clients over TLS. */
  readonly tls?: ClientTls;
  readonly user?: UserLogin;
  readonly store: ObjectStore;
  readonly compression?: Manifest["compression"];
  /** The file with the store's encryption keys. If it is set, the snapshot is never uploaded unencrypted. */
  readonly keyFile?: string | undefined;
  /**
   * The folder that holds the snapshot before the upload, and the copy that is read back afterward. It never holds both
   * at once.
   */
  readonly workFolder: string;
  readonly dependencies: JobDependencies;
}

/**
 * Takes a backup. It fetches a snapshot from a healthy member into a file, checks it, uploads it, reads it back and
 * checks it again. The manifest is written last.
 *
 * It is safe to repeat after an interruption at any point. If the manifest exists, the backup is complete. Otherwise it
 * starts over.
 */
export async function takeBackup(options: TakeBackupOptions): Promise<Manifest> {
  const { location, backupUid, store, keyFile, dependencies } = options;
  const key = snapshotKey(location);
  const existingManifest = await readStoredManifest(store, key);
  if (existingManifest && backupUid !== undefined && existingManifest.backupUID !== backupUid) {
    const message = `${key} belongs to an earlier EtcdBackup ${location.backup}, completed at ${existingManifest.completedAt}`;
    throw new JobError("BackupExists", `${message}, and is kept: create an EtcdBackup with another name`);
  }
  if (existingManifest) {
    dependencies.log(`${key} was taken at ${existingManifest.completedAt} by an earlier attempt`);
    return existingManifest;
  }
  if (await store.head(key)) {
    dependencies.log(`${key} was left by an incomplete attempt: taking the snapshot again`);
    await store.delete(key);
  }
  const keys = keyFile === undefined ? undefined : await loadEncryptionKeys(keyFile, dependencies);
  const { source, startedAt, spooled, summary } = await fetchSnapshot(options);
  const path = spooled.file.path;
  try {
    const plaintext = options.compression ? await compress(spooled, dependencies) : spooled;
    const upload = keys ? await encrypt(plaintext, keys, dependencies) : plaintext;
    dependencies.log(`storing revision ${String(summary.revision)}, ${String(upload.sizeBytes)} bytes, as ${key}`);
    dependencies.beginStep?.("Uploading", upload.sizeBytes);
    const { parts } = await putFile(store, key, upload);
    const completedAt = dependencies.now();
    // Free the disk space for the copy that is read back.
    await dependencies.disk.remove(path);
    const encryptedFor = keys?.recipient;
    const checked = await readBack({
      store,
      key,
      keyFile,
      path,
      dependencies,
      expected: { sha256: upload.sha256, encryptedFor, summary, verifiedCopy: { sha256: spooled.sha256, summary } },
    });
    const times = { startedAt, completedAt, verifiedAt: dependencies.now() };
    const manifest: Manifest = {
      ...buildManifest({ location, backupUid, key, source, checked, encryptedFor, parts, times }),
      ...(options.isReplacedData === true && { replacedData: true }),
      ...(options.ancestors && { ancestors: options.ancestors }),
    };
    await store.put(manifestKey(key), bytesSource(new TextEncoder().encode(formatManifest(manifest))));
    dependencies.log(`stored and read back: ${key}`);
    return manifest;
  } finally {
    await dependencies.disk.remove(path);
  }
}

/** Reads the encryption keys. The encryption code is loaded only for stores that use it. */
async function loadEncryptionKeys(keyFile: string, dependencies: JobDependencies): Promise<EncryptionKeys> {
  const { readEncryptionKeys } = await import("../encryption/encryption-keys.ts");
  return readEncryptionKeys(dependencies, keyFile);
}

/** Replaces the snapshot with its compressed version. */
async function compress(
  { file, sizeBytes }: SpooledFile,
  { disk, log, beginStep }: JobDependencies,
): Promise<SpooledFile> {
  beginStep?.("Compressing", sizeBytes);
  log(`compressing ${String(sizeBytes)} bytes with zstd`);
  try {
    return await compressInPlace(disk, file);
  } finally {
    await file.close();
  }
}

/** Replaces the snapshot with its encrypted version. */
async function encrypt(
  { file, sizeBytes }: SpooledFile,
  keys: EncryptionKeys,
  { disk, log, beginStep }: JobDependencies,
): Promise<SpooledFile> {
  beginStep?.("Encrypting", sizeBytes);
  log(`encrypting the snapshot for ${shortRecipient(keys.recipient)}`);
  const { encryptInPlace } = await import("../encryption/age-file.ts");
  try {
    return await encryptInPlace(disk, file, keys);
  } finally {
    await file.close();
  }
}

async function putFile(store: ObjectStore, key: string, { file, sizeBytes }: SpooledFile) {
  try {
    return await store.put(key, {
      size: sizeBytes,
      read: (position, length, into) => file.read(position, length, into),
    });
  } finally {
    await file.close();
  }
}

/**
 * Fetches a snapshot from a volume, from the archive or from the best available member. If a member's transfer fails or
 * its snapshot is corrupt, it tries the next member.
 */
async function fetchSnapshot(options: TakeBackupOptions): Promise<FetchedSnapshot> {
  const { dataFolder, keyFile, workFolder, dependencies } = options;
  if (dataFolder !== undefined) {
    const { createVolumeSnapshot } = await import("../snapshot/volume-snapshot.ts");
    return createVolumeSnapshot(dataFolder, workFolder, dependencies);
  }
  if (options.fromArchive) {
    const { rebuildSnapshot } = await import("../archive/rebuild-snapshot.ts");
    return rebuildSnapshot(
      { store: options.store, keyFile, dependencies },
      options.location,
      options.fromArchive,
      workFolder,
    );
  }
  return fetchFromMember(options);
}

async function fetchFromMember(options: TakeBackupOptions): Promise<FetchedSnapshot> {
  const { endpoints, clusterId, allowWithoutQuorum, tls, user, keyFile, workFolder, dependencies } = options;
  const sources = await findSnapshotSources(
    endpoints,
    allowWithoutQuorum ? "AllowWithoutQuorum" : "PreferFollower",
    tls,
    user,
  );
  const foreignSource = sources.find((source) => clusterId !== undefined && source.clusterId !== clusterId);
  if (foreignSource) {
    const message = `the members belong to cluster ${foreignSource.clusterId}, expected ${String(clusterId)}`;
    throw new JobError("Foreign", `${message}: the EtcdCluster was re-created; take a backup of the new cluster`);
  }
  const outdatedSource = sources.find(({ etcdVersion }) => !isVersionAtLeast(etcdVersion, "3.5"));
  if (outdatedSource)
    throw new JobError(
      "Foreign",
      `${outdatedSource.endpoint} runs etcd ${outdatedSource.etcdVersion}: upgrade it to 3.5 or newer first`,
    );
  const path = join(workFolder, "snapshot.db");
  const failures: string[] = [];
  for (const source of sources) {
    // During encryption, the plaintext and the encrypted copy are both on disk. A compressed size is not known yet.
    const bytes = keyFile === undefined || options.compression ? source.dbSize : 2 * source.dbSize;
    await requireFreeSpace(dependencies, workFolder, bytes + RESERVED_BYTES, "for the snapshot in the pod");
    const startedAt = dependencies.now();
    dependencies.log(`taking a snapshot of ${source.endpoint}, ${source.isLeader ? "the leader" : "a follower"}`);
    let spooled: SpooledFile | undefined;
    try {
      dependencies.beginStep?.("Preparing");
      let sha256 = "";
      const chunks = readSnapshot(source.endpoint, tls, user, {
        hasAlternative: source !== sources.at(-1),
        dbSize: source.dbSize,
        onSize: (sizeBytes) => dependencies.beginStep?.("Receiving", sizeBytes),
        onVerified: (digest) => (sha256 = digest),
      });
      const written = await writeChunks(dependencies.disk, path, chunks);
      spooled = { ...written, sha256 };
      dependencies.beginStep?.("Checking");
      const name = `the snapshot of ${source.endpoint}`;
      const summary = await checkContent(spooled.file, { name });
      return {
        source: { ...source, ...(source.isDamaged && { note: DAMAGED_SOURCE_NOTE }) },
        startedAt,
        spooled,
        summary,
      };
    } catch (error) {
      await spooled?.file.close();
      await dependencies.disk.remove(path);
      const isMemberFailure =
        error instanceof SnapshotSourceError || (error instanceof JobError && error.code === "Damaged");
      if (!isMemberFailure) throw error;
      dependencies.log(error.message);
      failures.push(error.message);
    }
  }
  throw new JobError("NoHealthyMember", failures.join("; "));
}

interface ManifestInputs {
  readonly location: BackupLocation;
  readonly backupUid: string | undefined;
  readonly key: string;
  readonly source: FetchedSnapshot["source"];
  readonly checked: CheckedSnapshot;
  readonly encryptedFor: string | undefined;
  readonly parts: number;
  readonly times: Readonly<Record<"startedAt" | "completedAt" | "verifiedAt", Date>>;
}

function buildManifest({
  location,
  backupUid,
  key,
  source,
  checked,
  encryptedFor,
  parts,
  times,
}: ManifestInputs): Manifest {
  const { sha256, sizeBytes, uncompressedBytes, summary } = checked;
  return {
    formatVersion: MANIFEST_FORMATS[uncompressedBytes === undefined ? "uncompressed" : "compressed"],
    namespace: location.namespace,
    clusterName: location.cluster,
    clusterUID: source.clusterUid ?? location.clusterUid,
    backupName: location.backup,
    ...(backupUid !== undefined && { backupUID: backupUid }),
    clusterID: source.clusterId,
    memberID: source.memberId,
    endpoint: source.endpoint,
    ...(source.logTrouble !== undefined && { logTrouble: source.logTrouble }),
    ...(source.note !== undefined && { note: source.note }),
    revision: summary.revision,
    compactRevision: summary.compactRevision,
    hashKV: summary.hashKv,
    statusHash: summary.statusHash,
    authRevision: summary.authRevision,
    raftTerm: summary.raftTerm,
    raftIndex: summary.raftIndex,
    storageVersion: summary.storageVersion,
    etcdVersion: source.etcdVersion,
    serverVersion: source.serverVersion,
    key,
    sizeBytes,
    ...(uncompressedBytes !== undefined && { compression: "zstd", uncompressedBytes }),
    sha256,
    ...(encryptedFor !== undefined && { encryptedFor }),
    parts,
    startedAt: times.startedAt.toISOString(),
    completedAt: times.completedAt.toISOString(),
    verifiedAt: times.verifiedAt.toISOString(),
  };
}
