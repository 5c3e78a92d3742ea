import type { RecoveredState } from "../../../state/apply/state-loader.ts";
import { StateMachine } from "../../../state/apply/state-machine.ts";
import type { Store } from "../../../storage/backend/store.ts";
import { ExplainedError } from "../../../lib/base/explained-error.ts";
import { messageOf } from "../../../lib/base/message-of.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import { AlarmType } from "../../../lib/proto/gen/rpc_pb.js";
import type { Entry } from "../../../lib/proto/raft-message.ts";
import { replaySegments } from "../../../storage/wal/replay.ts";
import { existingSegments, neededSegments, WalCollector } from "../../../storage/wal/wal-contents.ts";
import { DataFolderError } from "../data-folder-error.ts";
import { dataFolder, type DataFolder } from "../data-folder.ts";
import { checkLogPositions } from "../safeguards/data-verdict.ts";
import { hasEtcdDatabase } from "../safeguards/etcd-guard.ts";
import { readStoreIdentity, separateWalFolder, type StoreIdentity } from "../safeguards/identity-marker.ts";
import { inspectData } from "../safeguards/inspect-data.ts";
import { discardUnfinishedRevision } from "../../../storage/backend/discard-unfinished-revision.ts";
import { loadStore } from "../store/load-store.ts";
import { newestStoreFolder } from "../store/store-folders.ts";
import { EntryApplier, MACHINE_OPTIONS } from "./entry-applier.ts";

/** The memory for the changes of one entry. A Job that backs up a volume may have little more. */
const PIECE_BYTES = 16 * 1024 * 1024;

/** The files of a member that is not running. A restore, a backup, a promotion and a salvage only read them. */
export interface StoppedMember {
  readonly disk: Disk;
  /** The data directory, with the WAL where the member last had it. */
  readonly folder: DataFolder;
  readonly storeFolder: string;
  /** Undefined if the store has no readable marker file. */
  readonly owner: StoreIdentity | undefined;
}

/** All data that a stopped member has received. */
export interface MemberData {
  /** The state of the store's copy after the last entry that was applied. */
  readonly machine: StateMachine;
  /**
   * Why the copy may differ from what the cluster acknowledged: the member has diverged, or its WAL was not applied to
   * its end. The WAL may hold the very entry that crashed the member.
   */
  readonly problem: Error | undefined;
}

/** Finds a member's newest store and its WAL. Returns undefined if the data directory has no store. */
export async function findStoppedMember(disk: Disk, root: string): Promise<StoppedMember | undefined> {
  const storeFolder = await newestStoreFolder(disk, dataFolder(root, undefined));
  if (storeFolder === undefined) return undefined;
  const owner = await readStoreIdentity(disk, storeFolder).catch(() => undefined);
  return { disk, folder: dataFolder(root, separateWalFolder(owner)), storeFolder, owner };
}

/**
 * Loads `copy`, which is a copy of the member's store, and applies the rest of the WAL to it. That includes entries
 * that are not known to be committed, because the leader may have acknowledged them. It skips membership changes,
 * because a restore replaces the members. The writes are not synced.
 */
export async function openStoppedMember(member: StoppedMember, copy: Store): Promise<MemberData> {
  const machine = new StateMachine({ ...MACHINE_OPTIONS, pieceBytes: PIECE_BYTES });
  const failure = await applyLog(member, copy, machine);
  const divergence = divergenceOf(member, machine);
  if (divergence === undefined) return { machine, problem: failure };
  return { machine, problem: failure ? explain(`${divergence}, and `, failure) : new ExplainedError(divergence) };
}

/** Returns the evidence that a member's data differs from its cluster's. Without an owner, any member's alarm counts. */
export function divergenceOf({ owner }: StoppedMember, { failedEntries, alarms }: StateMachine): string | undefined {
  const { divergedAt } = failedEntries;
  if (divergedAt !== undefined)
    return `the member applied entry ${String(divergedAt)}, which the other members failed to apply`;
  const isCorrupt = owner ? alarms.isRaisedBy(owner.selfId, AlarmType.CORRUPT) : alarms.has(AlarmType.CORRUPT);
  return isCorrupt ? "the member has the CORRUPT alarm, so its data differs from the other members'" : undefined;
}

/** Returns the reason why the WAL was not applied to its end, if there is one. */
async function applyLog(member: StoppedMember, store: Store, machine: StateMachine): Promise<Error | undefined> {
  const state = await loadStore(store, machine);
  const entries = await entriesAfter(member, state).catch((cause: unknown) => explain("", cause));
  if (entries instanceof Error) return entries;
  if (entries.length === 0) return undefined;
  const applier = new EntryApplier({ machine, store, confState: state.confState, sync: false });
  let failure: Error | undefined;
  for (const entry of entries) {
    try {
      await applier.apply(entry);
    } catch (cause) {
      failure = explain(`entry ${String(entry.index)} cannot be applied: `, cause);
      break;
    }
    await applier.flushIfFull();
  }
  await applier.flush();
  if (failure) await discardUnfinishedRevision(store);
  return failure;
}

async function entriesAfter({ disk, folder }: StoppedMember, state: RecoveredState): Promise<readonly Entry[]> {
  if (await hasEtcdDatabase(disk, folder)) throw new DataFolderError("etcd has written to it");
  const verdict = await inspectData(disk, folder);
  if (verdict.kind !== "resume" || !verdict.store) return [];
  const position = checkLogPositions(verdict.log, verdict.store, state);
  if (position.kind === "refuse") throw new DataFolderError(position.reason);
  if (position.kind === "installed") return [];
  const segments = neededSegments(folder.wal, await existingSegments(disk, folder.wal), position.marker.index);
  const collector = new WalCollector(position.marker);
  await replaySegments(disk, folder.wal, segments, collector.visit);
  return collector.finish(folder.wal).entries.filter(({ index }) => index > state.index);
}

function explain(prefix: string, cause: unknown): Error {
  return new ExplainedError(prefix + messageOf(cause), { cause });
}
