import { join } from "node:path";
import { cryptoRandom } from "../../../server/lib/system/crypto-random.ts";
import { SnapshotError } from "../../../server/storage/snapshot/snapshot-error.ts";
import { dataFolder } from "../../../server/member/data-dir/data-folder.ts";
import { restoreSnapshot } from "../../../server/member/data-dir/restore/restore-snapshot.ts";
import { restoreSpaceBytes } from "../../types/restore/restore-space.ts";
import { REVISION_BUMP, type RestoredMarker } from "../../types/restore/restored-marker.ts";
import { corruptSnapshotError, type CheckedSnapshot, type ExpectedSnapshot } from "../snapshot/check-snapshot.ts";
import { fetchStoredSnapshot } from "../snapshot/fetch-stored-snapshot.ts";
import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import type { ObjectStore, StoredObject } from "../store/object-store.ts";
import { readHighestRevision } from "./highest-revision.ts";
import { RestoreVolume } from "./restore-volume.ts";
import { readStoredManifest } from "../operations/stored-manifest.ts";
import { wrongBackupError, expectationsFromManifest, backupNotFoundError } from "../operations/verify-backup.ts";

export interface RestoreFetchOptions {
  /** Opens the store. It is not called if the volume needs no restore. */
  readonly open: () => Promise<ObjectStore>;
  readonly key: string;
  /** The expected SHA-256, which is checked in addition to the manifest. */
  readonly sha256?: string | undefined;
  /** The file with the store's encryption keys. */
  readonly keyFile?: string | undefined;
  readonly dataFolder: string;
  /**
   * The UID of the new EtcdCluster. It is also the cluster token, so that the new cluster's IDs differ from the old
   * cluster's.
   */
  readonly clusterUid: string;
  /** The only initial member of the new cluster. The others join it. */
  readonly member: { readonly name: string; readonly peerUrl: string };
  /**
   * The highest revision that clients may have seen, as far as the caller knows. The new cluster starts `REVISION_BUMP`
   * above it, the snapshot and the store. If undefined, it continues from the snapshot's revision.
   */
  readonly seenRevision?: number | undefined;
  readonly dependencies: JobDependencies;
}

/**
 * The result of a restore. `Restored` means that this run or an earlier one restored the volume, and `marker` is the
 * content of the file that records this. `Owned` means that a member already owns the volume, which is left unchanged.
 */
export type RestoreOutcome =
  { readonly kind: "Restored"; readonly marker: RestoredMarker } | { readonly kind: "Owned" };

/**
 * Restores a snapshot onto the volume of a new cluster's first member. Any failure before all data is on disk leaves
 * the volume as it was. If a run is interrupted, the next run starts over. A completed restore is not repeated.
 */
export async function restoreFetch(options: RestoreFetchOptions): Promise<RestoreOutcome> {
  const { key, clusterUid, dependencies } = options;
  const volume = new RestoreVolume(dependencies.disk, options.dataFolder);
  const volumeState = await volume.inspect(clusterUid, key);
  if (volumeState.kind !== "Free") return volumeState;
  const store = await options.open();
  const object = await store.head(key);
  if (!object) throw backupNotFoundError(store, key);
  const expected = await readExpectedSnapshot(store, options);
  await checkSpace(options, expected.uncompressedBytes ?? object.size);
  const { seenRevision } = options;
  const restore =
    seenRevision === undefined
      ? options
      : { ...options, seenRevision: Math.max(seenRevision, await readHighestRevision(store, key)) };
  await volume.begin();
  try {
    const checked = await fetchAndRestore(store, restore, object, expected);
    const marker = buildMarker(restore, expected.name, checked);
    await volume.finish(marker);
    dependencies.log(`restored revision ${String(marker.revision)} from ${key}`);
    return { kind: "Restored", marker };
  } catch (error) {
    await volume.rollBack();
    throw error;
  }
}

async function readExpectedSnapshot(
  store: ObjectStore,
  { key, sha256 }: RestoreFetchOptions,
): Promise<ExpectedSnapshot> {
  const name = `${key} in ${store.description}`;
  const manifest = await readStoredManifest(store, key);
  if (!manifest) return { name, sha256 };
  if (sha256 !== undefined && manifest.sha256 !== sha256) throw wrongBackupError(store, key, manifest, sha256);
  return { name, ...expectationsFromManifest(manifest) };
}

async function checkSpace(
  { dataFolder: folder, key, dependencies }: RestoreFetchOptions,
  snapshotBytes: number,
): Promise<void> {
  let existingAncestor = folder;
  while (!(await dependencies.disk.exists(existingAncestor))) existingAncestor = join(existingAncestor, "..");
  const [free, needed] = [await dependencies.freeBytes(existingAncestor), restoreSpaceBytes(snapshotBytes)];
  if (free >= needed) return;
  const sizes = `${String(free)} bytes are free in ${folder} and ${String(needed)} are needed for ${key}`;
  throw new JobError(
    "NoSpace",
    `not enough disk space to restore: ${sizes}; increase spec.storage.size of the new cluster`,
  );
}

async function fetchAndRestore(
  store: ObjectStore,
  options: RestoreFetchOptions,
  object: StoredObject,
  expected: ExpectedSnapshot,
): Promise<CheckedSnapshot> {
  const { key, clusterUid, member, keyFile, dependencies } = options;
  const path = RestoreVolume.snapshotPath(options.dataFolder);
  dependencies.log(`fetching ${key}, ${String(object.size)} bytes`);
  const checked = await fetchStoredSnapshot({ store, object, path, expected, keyFile, dependencies });
  dependencies.beginStep?.("Restoring");
  dependencies.log(`creating the data directory of ${member.name} from revision ${String(checked.summary.revision)}`);
  try {
    await restoreSnapshot({
      disk: dependencies.disk,
      openStore: dependencies.openMemberStore,
      file: path,
      folder: dataFolder(options.dataFolder, undefined),
      hasSeparateWalFolder: false,
      cluster: {
        selfName: member.name,
        token: clusterUid,
        members: [{ name: member.name, peerUrls: [member.peerUrl] }],
      },
      // `fetchStoredSnapshot` has already verified the hash.
      skipHashCheck: true,
      bumpRevision: revisionBump(options, checked),
      random: cryptoRandom,
    });
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    throw corruptSnapshotError(expected.name, error.reason, error);
  }
  return checked;
}

function revisionBump({ seenRevision }: RestoreFetchOptions, { summary }: CheckedSnapshot): number {
  return seenRevision === undefined ? 0 : Math.max(0, seenRevision - summary.revision) + REVISION_BUMP;
}

function buildMarker(
  options: RestoreFetchOptions,
  backup: string,
  { sha256, sizeBytes, summary }: CheckedSnapshot,
): RestoredMarker {
  const { key, clusterUid, member, dependencies } = options;
  const checked = { sha256, sizeBytes, summary };
  return {
    clusterUid,
    backup,
    key,
    memberName: member.name,
    sha256,
    sizeBytes,
    revision: summary.revision + revisionBump(options, checked),
    compactRevision: summary.compactRevision,
    hashKV: summary.hashKv,
    restoredAt: dependencies.now().toISOString(),
  };
}
