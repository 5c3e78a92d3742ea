import { atOnce } from "../base/slices.ts";
import { join } from "node:path";
import { StateMachine } from "../apply/state-machine.ts";
import type { Store } from "../backend/store.ts";
import type { Disk } from "../ports/disk.ts";
import { removeWal, Wal, walExists } from "../wal/wal.ts";
import { bootstrapExisting, bootstrapNew, type Identity } from "./bootstrap.ts";
import { removeLeftovers, storeFolder, syncNames, type DataFolder } from "./data-folder.ts";
import { NO_DATA, type DataOrigin } from "./data-origin.ts";
import { makeDurableFolder } from "./durable-folder.ts";
import { newLogMark, readLogMark, writeLogMark, writeStoreMark, type LogMark } from "./log-mark.ts";
import { isSameMember } from "./permitted-member.ts";
import type { RecoveredMember, RecoverOptions } from "./recovered.ts";
import { encodeWalMetadata, surveyWal } from "./wal-survey.ts";

export const EMPTY_CONF_STATE = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

/**
 * Begins a member. The order is what later starts judge by (`data-verdict`): first the log, with its mark, then the store
 * gets its name, then the log's first entry is written. Only for a data dir in which nothing has ever been kept.
 */
export async function begin(options: RecoverOptions): Promise<RecoveredMember> {
  const { disk, folder, cluster, clusterState, calls, earlyPeers } = options;
  const identity =
    clusterState === "new"
      ? await bootstrapNew(cluster, calls, earlyPeers)
      : await bootstrapExisting(cluster, { ...options, compatibility: options.machine.compatibility });
  await discardStores(disk, folder);
  const origin = clusterState === "new" ? NO_DATA : undefined;
  const { wal, mark } = (await unbegunWal(options, identity, origin)) ?? (await makeWal(options, identity, origin));
  const path = storeFolder(folder, 0);
  const store = await makeStore(options, path, mark);
  const machine = new StateMachine({ ...options.machine, memberId: identity.selfId });
  atOnce(machine.loader().finish());
  await wal.append({ entries: identity.entries, hardState: identity.hardState, sync: true });
  return {
    ...identity,
    mark,
    replica: { machine, store, storeFolder: path, confState: EMPTY_CONF_STATE },
    wal,
    log: {
      snapshot: undefined,
      entries: identity.entries,
      hardState: identity.hardState,
      appliedIndex: 0,
      confState: undefined,
    },
    isFresh: true,
  };
}

/** An empty store that belongs to a log. It has its mark before it has its name. */
export async function makeStore(
  { disk, folder, openStore }: Pick<RecoverOptions, "disk" | "folder" | "openStore">,
  path: string,
  mark: LogMark,
): Promise<Store> {
  const fresh = join(folder.snapshots, "store-first");
  await disk.remove(fresh);
  await (await openStore(fresh)).close();
  await writeStoreMark(disk, fresh, { ...mark, bornAt: 0, walFolder: folder.wal });
  await disk.rename(fresh, path);
  await disk.syncFolder(folder.member);
  return openStore(path);
}

/** Stores that were never used: they lose their names first, so that a crash leaves none that is there in part. */
async function discardStores(disk: Disk, folder: DataFolder): Promise<void> {
  for (const name of await disk.list(folder.member)) {
    if (!name.startsWith("store-")) continue;
    const gone = join(folder.snapshots, name);
    await disk.remove(gone);
    await disk.rename(join(folder.member, name), gone);
  }
  await disk.syncFolder(folder.member);
  await removeLeftovers(disk, folder, "");
}

async function makeWal(
  { disk, folder, walSegmentBytes: segmentBytes, random }: RecoverOptions,
  identity: Identity,
  origin: DataOrigin | undefined,
): Promise<{ readonly wal: Wal; readonly mark: LogMark }> {
  const mark = newLogMark(identity, random, origin);
  await makeDurableFolder(disk, folder.wal);
  await writeLogMark(disk, folder.wal, mark);
  return { wal: await Wal.create(disk, folder.wal, { metadata: encodeWalMetadata(identity), segmentBytes }), mark };
}

/**
 * The log that an earlier first start has left, if it is the same member's. It goes on to be used, so that there is no
 * moment without a log: a member that is known to have one would count as lost. Another one, which is as empty, is removed.
 */
async function unbegunWal(
  { disk, folder, walSegmentBytes: segmentBytes }: RecoverOptions,
  identity: Identity,
  origin: DataOrigin | undefined,
): Promise<{ readonly wal: Wal; readonly mark: LogMark } | undefined> {
  if (!(await walExists(disk, folder.wal))) return undefined;
  await syncNames(disk, folder);
  const found = await readLogMark(disk, folder.wal);
  if (found && isSameMember(await surveyWal(disk, folder.wal), identity)) {
    const mark = { ...found, origin };
    if (found.origin !== origin) await writeLogMark(disk, folder.wal, mark);
    const { wal } = await Wal.open(disk, folder.wal, { from: { index: 0, term: 0 }, segmentBytes });
    return { wal, mark };
  }
  await removeWal(disk, folder.wal);
  return undefined;
}
