import { must } from "../../lib/base/assert.ts";
import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { RecoveredState } from "../../state/apply/state-loader.ts";
import { StateMachine } from "../../state/apply/state-machine.ts";
import { DAMAGE_ADVICE, WAL_DAMAGE_ADVICE } from "../../lib/ports/disk-error.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { SnapshotMetadata } from "../../lib/proto/raft-message.ts";
import { WireError } from "../../lib/proto/wire-error.ts";
import type { WalSnapshot } from "../../storage/wal/record.ts";
import { WalError } from "../../storage/wal/wal-error.ts";
import { Wal, walExists } from "../../storage/wal/wal.ts";
import { damagedFolderError, DataFolderError } from "./data-folder-error.ts";
import type { DataFolder } from "./data-folder.ts";
import { hasOwnWalLock } from "./data-dir-lock.ts";
import { checkDataFolder, prepareDataFolder } from "./prepare-data-folder.ts";
import { DivergenceMarker, hasDivergenceMarker } from "./safeguards/divergence-marker.ts";
import { inspectData } from "./safeguards/inspect-data.ts";
import {
  checkLogPositions,
  type DataVerdict,
  type FoundLog,
  type FoundStore,
  type PositionVerdict,
} from "./safeguards/data-verdict.ts";
import { makeDurableFolder } from "../../storage/disk/durable-folder.ts";
import { firstStart, EMPTY_CONF_STATE, makeStore } from "./bootstrap/first-start.ts";
import { checkForceNewCluster, recordForceNewCluster } from "./safeguards/force-guard.ts";
import { forceNewCluster } from "./force-new-cluster.ts";
import { loadStore } from "./store/load-store.ts";
import { meteredStore } from "../../storage/backend/metered-store.ts";
import {
  newLogIdentity,
  readLogIdentity,
  writeLogIdentity,
  writeStoreIdentity,
  type LogIdentity,
} from "./safeguards/identity-marker.ts";
import type { RecoveredLog } from "../../lib/ports/log.ts";
import type { Recovered, RecoveredMember, RecoverOptions } from "./recovered.ts";
import { RemovalMarker } from "./safeguards/removal-marker.ts";
import type { Replica } from "./replica.ts";
import { removeLeftovers, storeFolder, syncDirectoryEntries } from "./store/store-folders.ts";
import { warnOfUnreadableNames } from "./store/warn-of-unreadable-names.ts";
import type { Store } from "../../storage/backend/store.ts";
import { unlessUnreadable } from "../../lib/ports/damage-error.ts";
import { migrateDataFolder } from "./migrate-data-folder.ts";
import { hasStandbyMarker } from "./safeguards/standby-marker.ts";

/**
 * Resumes a member from its data directory, or bootstraps a new one. If the WAL and the store do not belong together,
 * it throws without changing them.
 */
export async function recover(options: RecoverOptions): Promise<Recovered> {
  const { disk, folder, lock: acquireLock } = options;
  if (!(await disk.exists(folder.root))) {
    // The volume may not be mounted. If a separate --wal-dir still holds a used WAL, this check throws because the
    // store is missing.
    await inspectData(disk, folder);
    await makeDurableFolder(disk, folder.root);
  }
  const locks = [await acquireLock(folder.root)];
  const release = async (): Promise<void> => {
    for (const lock of locks.toReversed()) await lock.release();
  };
  try {
    await checkDataFolder(disk, folder);
    if (!(await walExists(disk, folder.wal)) || !(await readLogIdentity(disk, folder.wal))) {
      // Inspect the data first, so that no folder is created if an existing member's WAL is missing or the WAL belongs
      // to another member.
      await inspectData(disk, folder);
      await makeDurableFolder(disk, folder.wal);
    }
    // The WAL has its own lock, because two data directories may use the same --wal-dir, or one may be a copy of the
    // other.
    if (hasOwnWalLock(folder)) locks.push(await acquireLock(folder.wal));
    const verdict = await inspectData(disk, folder);
    await prepareDataFolder(disk, folder);
    const removalMarker = await RemovalMarker.read({ ...options, memberFolder: folder.member });
    const resumed = verdict.kind === "resume" ? await restart(options, verdict) : undefined;
    const member = resumed ?? (await firstStart(options));
    // The removal marker records that peers reported this member as removed. Such reports do not apply to a new member,
    // and --force-new-cluster overrides them.
    if (member.isFirstStart || options.forcesNewCluster) await removalMarker.clear();
    await recordForceNewCluster(options);
    const divergence = new DivergenceMarker(options, await hasDivergenceMarker(disk, folder));
    const hasHadStandby = await hasStandbyMarker(disk, folder);
    return { ...member, removalMarker, divergence, hasHadStandby, lock: { release } };
  } catch (error) {
    await release();
    // These errors mean that the contents of the WAL or the store cannot be read.
    if (!(error instanceof WalError || error instanceof WireError)) throw error;
    const damage = error instanceof WalError ? error.damage : { file: folder.member, reason: error.message };
    const advice = error instanceof WalError ? WAL_DAMAGE_ADVICE : DAMAGE_ADVICE;
    throw damagedFolderError(`data directory ${folder.root}: ${error.message}: ${advice}`, damage);
  }
}

/**
 * Restarts a member from its WAL and store. Returns undefined if its first start was interrupted before the WAL held
 * anything, so that it must bootstrap again.
 */
async function restart(options: RecoverOptions, verdict: Resumable): Promise<RecoveredMember | undefined> {
  const { disk, folder } = options;
  const { selfId, clusterId, hasTerm } = verdict.log.contents;
  await syncDirectoryEntries(disk, folder);
  const logIdentity = verdict.log.identity ?? newLogIdentity(verdict.log.contents, options.random);
  const storeInfo = verdict.store ?? { folder: storeFolder(folder, 0), identity: undefined, indexInName: 0 };
  if (verdict.store) await options.prepareStore?.(storeInfo.folder);
  let store = verdict.store
    ? await options.openStore(storeInfo.folder)
    : await makeStore(options, storeInfo.folder, logIdentity);
  try {
    const { machine, state } = await loadMachine(options, store, selfId);
    if (!hasTerm && state.index === 0) {
      await store.close();
      return undefined;
    }
    checkStateUsable(machine, folder);
    warnOfUnreadableNames(machine, options.logger);
    const position = checkLogPositions(verdict.log, storeInfo, state);
    if (position.kind === "refuse") {
      const damage = { file: folder.member, reason: "the WAL and the store do not reach the same entry" };
      throw damagedFolderError(`data directory ${folder.root}: ${position.reason}`, damage);
    }
    if (machine.compatibility.logsRestartSnapshot) logRestartSnapshot(options.logger, position.marker, state);
    const migrated = await migrateDataFolder(options, { store, storeFolder: storeInfo.folder }, machine);
    ({ store } = migrated);
    const opened = await openLog(options, verdict.log, position, state);
    const log = options.forcesNewCluster
      ? await forceNewCluster({
          ...opened,
          selfId,
          logger: options.logger,
          members: machine.membership.members,
          check: (others, lastKeptEntry) => checkForceNewCluster({ clusterId, others, lastKeptEntry }, options),
        })
      : opened.log;
    await removeLeftovers(disk, folder, migrated.storeFolder);
    await updateMarkerFiles(disk, folder, logIdentity, {
      log: verdict.log,
      store: { ...storeInfo, folder: migrated.storeFolder },
    });
    const confState = state.confState ?? EMPTY_CONF_STATE;
    const replica: Replica = { machine, ...migrated, confState };
    return { selfId, clusterId, logIdentity, replica, wal: opened.wal, log, peers: [], isFirstStart: false };
  } catch (error) {
    await store.close();
    throw error;
  }
}

type Resumable = Extract<DataVerdict, { kind: "resume" }>;

/** Loads the store. If that meets unreadable rows, it reads all records, because those may be pages of the saved index. */
async function loadMachine(
  options: RecoverOptions,
  store: Store,
  memberId: NodeId,
): Promise<{ readonly machine: StateMachine; readonly state: RecoveredState }> {
  const metered = meteredStore(store, (_, bytes) => options.onLoaded?.(bytes));
  const load = async (usesSavedIndex: boolean): ReturnType<typeof loadMachine> => {
    const machine = new StateMachine({ ...options.machine, memberId });
    return { machine, state: await loadStore(metered, machine, { usesSavedIndex }) };
  };
  return (await load(true).catch(unlessUnreadable)) ?? load(false);
}

function checkStateUsable({ storageVersion, failedEntries }: StateMachine, folder: DataFolder): void {
  if (failedEntries.divergedAt !== undefined) {
    throw new DataFolderError(
      `data directory ${folder.root}: this member applied entry ${String(failedEntries.divergedAt)}, which ` +
        "the other members failed to apply, so its data has diverged. Remove the member from the cluster and add " +
        "it again with an empty data directory",
    );
  }
  const { incompatibilityReason } = storageVersion;
  if (incompatibilityReason === undefined) return;
  throw new DataFolderError(
    `data directory ${folder.root}: its store cannot be used: ${incompatibilityReason}. Start the release that wrote ` +
      'it, with the same --compatibility, and use "etcdctl downgrade" to downgrade. If "etcdutl migrate" ' +
      "changed the store, use it to migrate back to 3.6",
  );
}

/**
 * Logs the two lines that etcd 3.7 logs at a restart. They report the WAL's snapshot record, at which the log begins,
 * and the members that Raft loads from the store.
 */
function logRestartSnapshot(logger: Logger, { index, term }: WalSnapshot, state: RecoveredState): void {
  const { voters, learners } = state.confState ?? EMPTY_CONF_STATE;
  logger.info("constructed a snapshot from WAL record", { "snapshot-index": index });
  logger.info("Constructed a new raft snapshot from v3 state", {
    index,
    term,
    confState: [...voters.map((id) => `voters:${String(id)}`), ...learners.map((id) => `learners:${String(id)}`)].join(
      " ",
    ),
  });
}

async function openLog(
  { disk, folder, walSegmentBytes: segmentBytes, logger }: RecoverOptions,
  { contents: { selfId, clusterId } }: FoundLog,
  { kind, marker }: Exclude<PositionVerdict, { kind: "refuse" }>,
  state: RecoveredState,
): Promise<{ readonly wal: Wal; readonly log: RecoveredLog }> {
  const from = { index: marker.index, term: marker.term };
  const { wal, hardState, entries } = await Wal.open(disk, folder.wal, { from, segmentBytes });
  logger.info("restarting local member", {
    "local-member-id": hexId(selfId),
    "cluster-id": hexId(clusterId),
    "commit-index": hardState.commit,
    "applied-index": state.index,
    entries: entries.length,
  });
  const log =
    kind === "installed"
      ? await finishSnapshotInstall(wal, hardState, state)
      : {
          snapshot: marker.index > 0 ? snapshotMetadata(marker) : undefined,
          entries,
          hardState,
          appliedIndex: state.index,
          confState: state.confState,
        };
  return { wal, log };
}

/**
 * Writes the marker files that tie a store to its WAL if they are missing, as in the data of an earlier release. The
 * WAL and the store must already have been checked against each other. If the WAL has moved, this also records its new
 * location in the store's marker file.
 */
async function updateMarkerFiles(
  disk: Disk,
  folder: DataFolder,
  logIdentity: LogIdentity,
  { log, store }: { readonly log: FoundLog; readonly store: FoundStore },
): Promise<void> {
  if (!log.identity) await writeLogIdentity(disk, folder.wal, logIdentity);
  if (store.identity?.walFolder === folder.wal) return;
  await writeStoreIdentity(disk, store.folder, {
    ...logIdentity,
    bornAt: store.identity?.bornAt ?? 0,
    walFolder: folder.wal,
  });
}

/**
 * Completes a snapshot install that a crash interrupted after the store was in place, by recording the snapshot in the
 * WAL. Every entry in the WAL is older than that store, or was never committed.
 */
async function finishSnapshotInstall(
  wal: Wal,
  hardState: RecoveredLog["hardState"],
  state: RecoveredState,
): Promise<RecoveredLog> {
  const confState = must(state.confState, "a store from a snapshot has a Raft configuration");
  const snapshot = { index: state.index, term: state.term, confState };
  const term = Math.max(hardState.term, state.term);
  const updatedHardState = { term, vote: term === hardState.term ? hardState.vote : 0n, commit: state.index };
  await wal.append({ entries: [], hardState: updatedHardState, snapshot, sync: true });
  return { snapshot, entries: [], hardState: updatedHardState, appliedIndex: state.index, confState };
}

function snapshotMetadata({ index, term, confState }: WalSnapshot): SnapshotMetadata {
  return { index, term, confState: must(confState, "a snapshot marker has the Raft configuration at its index") };
}
