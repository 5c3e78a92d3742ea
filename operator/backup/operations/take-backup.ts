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
import { formatManifest, MANIFEST_FORMAT, type Manifest } from "../../types/backup/manifest.ts";
import { isAtLeast } from "../../types/version-order.ts";
import { checkContent, type CheckedSnapshot } from "../snapshot/check-snapshot.ts";
import { shortRecipient } from "../encryption/detect-encryption.ts";
import type { EncryptionKeys } from "../encryption/encryption-keys.ts";
import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import { bytesSource, type ObjectStore } from "../store/object-store.ts";
import { spool, type SpooledFile } from "../snapshot/spool.ts";
import { requireFreeSpace } from "../job/require-free-space.ts";
import { readStoredManifest } from "./stored-manifest.ts";
import { readBack } from "./verify-backup.ts";
import type { FetchedSnapshot } from "../snapshot/volume-snapshot.ts";

/** What a pod's disk must have beyond the snapshot itself. */
const RESERVED_BYTES = 64 * 1024 * 1024;

export interface TakeBackupOptions {
  readonly location: BackupLocation;
  /** UID of the EtcdBackup: another one of that name may have left its snapshot there. */
  readonly backupUid?: string | undefined;
  readonly endpoints: readonly SourceEndpoint[];
  /** The volume of a member that does not run: it is read instead of asking anybody. */
  readonly dataFolder?: string | undefined;
  /** The moment to rebuild from the store's archive, instead of asking a member. */
  readonly fromArchive?: ArchiveTarget | undefined;
  /** What the members must belong to: a cluster of the same name may be another one by now. */
  readonly clusterId?: HexId | undefined;
  /** Whether members are taken as they are: one that is left over has no quorum behind it. */
  readonly isAlone?: boolean;
  /** What members that take clients with TLS are called with. */
  readonly tls?: ClientTls;
  readonly user?: UserLogin;
  readonly store: ObjectStore;
  /** With the keys of the store's encryption: nothing leaves in the clear if there is one. */
  readonly keyFile?: string | undefined;
  /** For the snapshot on its way out, and then again on its way back: never both at a time. */
  readonly workFolder: string;
  readonly dependencies: JobDependencies;
}

/**
 * Takes a backup: from a healthy member, through a file that is checked, into the store, back again and checked, and last
 * the manifest. Safe to repeat after an end at any moment: with a manifest it is done, without one it is begun anew.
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
  const { source, startedAt, spooled, facts } = await fetchSnapshot(options);
  const path = spooled.file.path;
  try {
    const upload = keys ? await encrypt(spooled, keys, dependencies) : spooled;
    dependencies.log(`storing revision ${String(facts.revision)}, ${String(upload.sizeBytes)} bytes, as ${key}`);
    const { parts } = await putFile(store, key, upload);
    const completedAt = dependencies.now();
    // Its place on the disk is needed for what comes back.
    await dependencies.disk.remove(path);
    const encryptedFor = keys?.recipient;
    const checked = await readBack({
      store,
      key,
      keyFile,
      path,
      dependencies,
      expected: { sha256: upload.sha256, encryptedFor, facts, checked: { sha256: spooled.sha256, facts } },
    });
    const times = { startedAt, completedAt, verifiedAt: dependencies.now() };
    const manifest = buildManifest({ location, backupUid, key, source, checked, encryptedFor, parts, times });
    await store.put(manifestKey(key), bytesSource(new TextEncoder().encode(formatManifest(manifest))));
    dependencies.log(`stored and read back: ${key}`);
    return manifest;
  } finally {
    await dependencies.disk.remove(path);
  }
}

/** What encrypts is loaded for those who want it. */
async function loadEncryptionKeys(keyFile: string, dependencies: JobDependencies): Promise<EncryptionKeys> {
  const { encryptionKeys } = await import("../encryption/encryption-keys.ts");
  return encryptionKeys(dependencies, keyFile);
}

/** In the place of the snapshot itself. */
async function encrypt(
  { file }: SpooledFile,
  keys: EncryptionKeys,
  { disk, log }: JobDependencies,
): Promise<SpooledFile> {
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

/** From the best member that can give one; the next one is asked when it breaks off or arrives damaged. */
async function fetchSnapshot(options: TakeBackupOptions): Promise<FetchedSnapshot> {
  const { endpoints, dataFolder, clusterId, isAlone, tls, user, keyFile, workFolder, dependencies } = options;
  if (dataFolder !== undefined) {
    const { volumeSnapshot } = await import("../snapshot/volume-snapshot.ts");
    return volumeSnapshot(dataFolder, workFolder, dependencies);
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
  const sources = await findSnapshotSources(endpoints, isAlone ? "Alone" : "PreferFollower", tls, user);
  const foreignSource = sources.find((source) => clusterId !== undefined && source.clusterId !== clusterId);
  if (foreignSource) {
    const message = `the members belong to cluster ${foreignSource.clusterId}, expected ${String(clusterId)}`;
    throw new JobError("Foreign", `${message}: the EtcdCluster was re-created; take a backup of the new cluster`);
  }
  const outdatedSource = sources.find(({ etcdVersion }) => !isAtLeast(etcdVersion, "3.5"));
  if (outdatedSource)
    throw new JobError(
      "Foreign",
      `${outdatedSource.endpoint} runs etcd ${outdatedSource.etcdVersion}: upgrade it to 3.5 or newer first`,
    );
  const path = join(workFolder, "snapshot.db");
  const failures: string[] = [];
  for (const source of sources) {
    // Its encrypted form lies beside it for a while.
    const bytes = keyFile === undefined ? source.dbSize : 2 * source.dbSize;
    await requireFreeSpace(dependencies, workFolder, bytes + RESERVED_BYTES, "for the snapshot in the pod");
    const startedAt = dependencies.now();
    dependencies.log(`taking a snapshot of ${source.endpoint}, ${source.isLeader ? "the leader" : "a follower"}`);
    let spooled: SpooledFile | undefined;
    try {
      spooled = await spool(dependencies.disk, path, readSnapshot(source.endpoint, tls, user));
      const name = `the snapshot of ${source.endpoint}`;
      const facts = await checkContent(spooled.file, { name });
      return { source, startedAt, spooled, facts };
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
  const { sha256, sizeBytes, facts } = checked;
  return {
    formatVersion: MANIFEST_FORMAT,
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
    revision: facts.revision,
    compactRevision: facts.compactRevision,
    hashKV: facts.hashKv,
    statusHash: facts.statusHash,
    authRevision: facts.authRevision,
    raftTerm: facts.raftTerm,
    raftIndex: facts.raftIndex,
    storageVersion: facts.storageVersion,
    etcdVersion: source.etcdVersion,
    serverVersion: source.serverVersion,
    key,
    sizeBytes,
    sha256,
    ...(encryptedFor !== undefined && { encryptedFor }),
    parts,
    startedAt: times.startedAt.toISOString(),
    completedAt: times.completedAt.toISOString(),
    verifiedAt: times.verifiedAt.toISOString(),
  };
}
