import { join } from "node:path";
import { cryptoRandom } from "../../../server/host/crypto-random.ts";
import { SnapshotError } from "../../../server/snapshot/snapshot-error.ts";
import { dataFolder } from "../../../server/data-dir/data-folder.ts";
import { restoreSnapshot } from "../../../server/data-dir/restore/restore-snapshot.ts";
import { restoreSpaceBytes } from "../../types/restore/restore-space.ts";
import type { RestoredMarker } from "../../types/restore/restored-marker.ts";
import type { CheckedSnapshot, ExpectedSnapshot } from "../snapshot/check-snapshot.ts";
import { fetchStoredSnapshot } from "../snapshot/fetch-stored-snapshot.ts";
import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import type { ObjectStore, StoredObject } from "../store/object-store.ts";
import { RestoreVolume } from "./restore-volume.ts";
import { readStoredManifest } from "../operations/stored-manifest.ts";
import { wrongBackupError, expectationsFromManifest, backupNotFoundError } from "../operations/verify-backup.ts";

export interface RestoreFetchOptions {
  /** The store is not opened for a volume in which there is nothing to do. */
  readonly open: () => Promise<ObjectStore>;
  readonly key: string;
  /** What the bytes must be besides what a manifest says. */
  readonly sha256?: string | undefined;
  /** With the keys of the store's encryption. */
  readonly keyFile?: string | undefined;
  readonly dataFolder: string;
  /** The EtcdCluster that is made; also the token that makes its ids differ from those of the old one. */
  readonly clusterUid: string;
  /** The one member of the new cluster; the others join it. */
  readonly member: { readonly name: string; readonly peerUrl: string };
  /** The revisions of the new cluster begin above this one; as in the snapshot if it is undefined. */
  readonly aboveRevision?: number;
  /** How much further than the snapshot they begin at least. */
  readonly bump?: number;
  readonly dependencies: JobDependencies;
}

/** `Restored`: now or by an earlier run. `Owned`: a member has the volume already, and it is left alone. */
export type RestoreOutcome =
  { readonly kind: "Restored"; readonly marker: RestoredMarker } | { readonly kind: "Owned" };

/**
 * Fills the volume of a new cluster's first member with a snapshot. Until all is on disk, whatever fails leaves the volume
 * as it was; an end in the middle is begun anew by the next run, and one that is done is not done again.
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
  await checkSpace(options, object);
  await volume.begin();
  try {
    const checked = await fetchAndRestore(store, options, object, expected);
    const marker = buildMarker(options, expected.name, checked);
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
  { size }: StoredObject,
): Promise<void> {
  let existing = folder;
  while (!(await dependencies.disk.exists(existing))) existing = join(existing, "..");
  const [free, needed] = [await dependencies.freeBytes(existing), restoreSpaceBytes(size)];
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
  dependencies.log(`creating the data directory of ${member.name} from revision ${String(checked.facts.revision)}`);
  try {
    await restoreSnapshot({
      disk: dependencies.disk,
      openStore: dependencies.openMemberStore,
      file: path,
      folder: dataFolder(options.dataFolder, undefined),
      hasOwnWalFolder: false,
      cluster: {
        selfName: member.name,
        token: clusterUid,
        members: [{ name: member.name, peerUrls: [member.peerUrl] }],
      },
      // `fetchStored` has verified it.
      skipHashCheck: true,
      bumpRevision: revisionBump(options, checked),
      random: cryptoRandom,
    });
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    const reason = error.message.replace(`snapshot ${error.file}: `, "");
    throw new JobError("Damaged", `${expected.name} is corrupt: ${reason}; use another backup`, { cause: error });
  }
  return checked;
}

function revisionBump({ aboveRevision = 0, bump = 0 }: RestoreFetchOptions, { facts }: CheckedSnapshot): number {
  return Math.max(bump, aboveRevision - facts.revision);
}

function buildMarker(
  options: RestoreFetchOptions,
  backup: string,
  { sha256, sizeBytes, facts }: CheckedSnapshot,
): RestoredMarker {
  const { key, clusterUid, member, dependencies } = options;
  const checked = { sha256, sizeBytes, facts };
  return {
    clusterUid,
    backup,
    key,
    memberName: member.name,
    sha256,
    sizeBytes,
    revision: facts.revision + revisionBump(options, checked),
    compactRevision: facts.compactRevision,
    hashKV: facts.hashKv,
    restoredAt: dependencies.now().toISOString(),
  };
}
