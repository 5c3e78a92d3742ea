import { runToCompletion } from "../../../lib/base/slices.ts";
import { basename, dirname, join } from "node:path";
import { StateMachine } from "../../../state/apply/state-machine.ts";
import type { Store } from "../../../storage/backend/store.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import { removeWal, Wal, walExists } from "../../../storage/wal/wal.ts";
import { DATA_FORMAT, readFormat, writeFormat } from "../format-file.ts";
import { allStoreFolders, removeLeftovers, storeFolder, syncDirectoryEntries } from "../store/store-folders.ts";
import { bootstrapExisting, bootstrapNew, type BootstrapState } from "./bootstrap.ts";
import type { DataFolder } from "../data-folder.ts";
import { EMPTY_ORIGIN, type DataOrigin } from "../safeguards/data-origin.ts";
import { makeDurableFolder } from "../../../storage/disk/durable-folder.ts";
import {
  newLogIdentity,
  readLogIdentity,
  writeLogIdentity,
  writeStoreIdentity,
  type LogIdentity,
} from "../safeguards/identity-marker.ts";
import { isSameMember } from "../permits/permitted-member.ts";
import type { RecoveredMember, RecoverOptions } from "../recovered.ts";
import { encodeWalMetadata, surveyWal } from "../wal-survey.ts";

export const EMPTY_CONF_STATE = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

/**
 * Creates the WAL and the store of a new member. Call it only for a data directory that has never held data.
 *
 * The checks at later starts (`checkDataIdentity`) rely on the order of these steps. The WAL is created first, with the
 * marker file that identifies it. The store then gets its final name, and the first entry is written last.
 */
export async function firstStart(options: RecoverOptions): Promise<RecoveredMember> {
  const { disk, folder, cluster, clusterState, calls, findEarlyPeers } = options;
  const identity =
    clusterState === "new"
      ? await bootstrapNew(cluster, calls, findEarlyPeers)
      : await bootstrapExisting(cluster, { ...options, compatibility: options.machine.compatibility });
  await discardStores(disk, folder);
  if ((await readFormat(disk, folder)) !== DATA_FORMAT) await writeFormat(disk, folder);
  const origin = clusterState === "new" ? EMPTY_ORIGIN : undefined;
  const { wal, logIdentity } =
    (await reuseEmptyWal(options, identity, origin)) ?? (await makeWal(options, identity, origin));
  const path = storeFolder(folder, 0);
  const store = await makeStore(options, path, logIdentity);
  const machine = new StateMachine({ ...options.machine, memberId: identity.selfId });
  runToCompletion(machine.loader().finish());
  await wal.append({ entries: identity.entries, hardState: identity.hardState, sync: true });
  return {
    ...identity,
    logIdentity,
    replica: { machine, store, storeFolder: path, confState: EMPTY_CONF_STATE },
    wal,
    log: {
      snapshot: undefined,
      entries: identity.entries,
      hardState: identity.hardState,
      appliedIndex: 0,
      confState: undefined,
    },
    isFirstStart: true,
  };
}

/**
 * Creates an empty store under a temporary name, writes the marker file that ties the store to its WAL, and then
 * renames the store to `path`.
 */
export async function makeStore(
  options: Pick<RecoverOptions, "disk" | "folder" | "openStore">,
  path: string,
  logIdentity: LogIdentity,
): Promise<Store> {
  const { disk, folder } = options;
  const temporaryPath = join(folder.snapshots, "store-first");
  await disk.remove(temporaryPath);
  await (await options.openStore(temporaryPath)).close();
  await writeStoreIdentity(disk, temporaryPath, { ...logIdentity, bornAt: 0, walFolder: folder.wal });
  await disk.rename(temporaryPath, path);
  await disk.syncFolder(folder.stores);
  return options.openStore(path);
}

/**
 * Removes stores that were never used. They are moved away first, so that a crash cannot leave a partial store under a
 * valid name.
 */
async function discardStores(disk: Disk, folder: DataFolder): Promise<void> {
  for (const path of await allStoreFolders(disk, folder)) {
    const discardPath = join(folder.snapshots, basename(path));
    await disk.remove(discardPath);
    await disk.rename(path, discardPath);
    await disk.syncFolder(dirname(path));
  }
  await removeLeftovers(disk, folder, "");
}

async function makeWal(
  { disk, folder, walSegmentBytes: segmentBytes, random }: RecoverOptions,
  identity: BootstrapState,
  origin: DataOrigin | undefined,
): Promise<{ readonly wal: Wal; readonly logIdentity: LogIdentity }> {
  const logIdentity = newLogIdentity(identity, random, origin);
  await makeDurableFolder(disk, folder.wal);
  await writeLogIdentity(disk, folder.wal, logIdentity);
  return {
    wal: await Wal.create(disk, folder.wal, { metadata: encodeWalMetadata(identity), segmentBytes }),
    logIdentity,
  };
}

/**
 * Reuses the empty WAL of an interrupted first start if it belongs to the same member. Re-creating the WAL would leave
 * a moment without one, and a member that is recorded as started would then appear to have lost its data. Any other WAL
 * in this folder is also empty, and is removed.
 */
async function reuseEmptyWal(
  { disk, folder, walSegmentBytes: segmentBytes }: RecoverOptions,
  identity: BootstrapState,
  origin: DataOrigin | undefined,
): Promise<{ readonly wal: Wal; readonly logIdentity: LogIdentity } | undefined> {
  if (!(await walExists(disk, folder.wal))) return undefined;
  await syncDirectoryEntries(disk, folder);
  const existingIdentity = await readLogIdentity(disk, folder.wal);
  if (existingIdentity && isSameMember(await surveyWal(disk, folder.wal), identity)) {
    const logIdentity = { ...existingIdentity, origin };
    if (existingIdentity.origin !== origin) await writeLogIdentity(disk, folder.wal, logIdentity);
    const { wal } = await Wal.open(disk, folder.wal, { from: { index: 0, term: 0 }, segmentBytes });
    return { wal, logIdentity };
  }
  await removeWal(disk, folder.wal);
  return undefined;
}
