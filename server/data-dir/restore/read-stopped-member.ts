import { join } from "node:path";
import { must } from "../../base/assert.ts";
import type { ClusterId, NodeId } from "../../base/ids.ts";
import { messageOf } from "../../base/message-of.ts";
import type { RecoveredState } from "../../apply/state-loader.ts";
import { StateMachine } from "../../apply/state-machine.ts";
import { ALL_BUCKETS, BUCKETS, splitBucketKey } from "../../backend/buckets.ts";
import { rowKey } from "../../backend/revision.ts";
import type { Store, StoreScan } from "../../backend/store.ts";
import { runToCompletion } from "../../base/slices.ts";
import type { Disk } from "../../ports/disk.ts";
import { decodeEntryRequest } from "../../proto/nested-requests.ts";
import { EntryType, type Entry } from "../../proto/raft-message.ts";
import { databaseChunks, layOutDatabase, type RowBatches } from "../../snapshot/database-stream.ts";
import { replaySegments } from "../../wal/replay.ts";
import { existingSegments, neededSegments, WalCollector } from "../../wal/wal-contents.ts";
import { checkDataFolder, DataFolderError, newestStoreFolder, type DataFolder } from "../data-folder.ts";
import { inspectData } from "../safeguards/inspect-data.ts";
import { checkLogPositions } from "../safeguards/data-verdict.ts";
import { loadStore } from "../store/load-store.ts";
import { readStoreIdentity } from "../safeguards/identity-marker.ts";

/** The number of bytes to read or write at a time. */
const CHUNK_BYTES = 256 * 1024;

/** Placeholder settings. None of them affects which keys an entry writes. */
export const MACHINE_OPTIONS = {
  memberId: 0n,
  quotaBytes: 0,
  maxLearners: 1,
  minLeaseTtlSeconds: 1,
  valueCacheBytes: 0,
  persistLeaseCheckpoints: false,
} as const;

export interface StoppedMemberOptions {
  readonly disk: Disk;
  readonly folder: DataFolder;
  readonly openStore: (folder: string) => Promise<Store>;
  /** A folder for a copy of the store, which the caller removes. */
  readonly scratch: string;
}

/** All data that a stopped member has received. */
export interface StoppedMemberData {
  /**
   * The member that owns the store. Undefined if the store has no readable marker file to identify it, as with a store
   * from an earlier release.
   */
  readonly owner: { readonly selfId: NodeId; readonly clusterId: ClusterId } | undefined;
  /**
   * The error that prevented part or all of the WAL from being applied, if any. The most recent writes may then be
   * missing. The name matches the field in the status of an EtcdBackup.
   */
  readonly logTrouble: string | undefined;
  /** Yields the data as a bbolt database. Each chunk is valid only until the next one is requested. */
  readonly database: () => AsyncGenerator<Uint8Array>;
  readonly close: () => Promise<void>;
}

/**
 * Reads a data directory without writing to it. Returns undefined if it holds no store.
 *
 * The WAL entries that the store has not yet applied are applied to a copy of the store. They include entries that are
 * not known to be committed, because the leader may have acknowledged them. If the WAL cannot be read, only the store
 * is used.
 */
export async function readStoppedMember(options: StoppedMemberOptions): Promise<StoppedMemberData | undefined> {
  const { disk, folder, scratch } = options;
  await checkDataFolder(disk, folder);
  const path = await newestStoreFolder(disk, folder);
  if (path === undefined) return undefined;
  const owner = await readStoreIdentity(disk, path).catch(() => undefined);
  await copyFiles(disk, path, scratch);
  const store = await options.openStore(scratch);
  try {
    const machine = new StateMachine(MACHINE_OPTIONS);
    const state = await loadStore(store, machine);
    const logTrouble = await applyLog(options, { store, machine, state });
    return { owner, logTrouble, database: () => streamDatabase(store), close: () => store.close() };
  } catch (error) {
    await store.close();
    throw error;
  }
}

async function copyFiles(disk: Disk, from: string, to: string): Promise<void> {
  await disk.remove(to);
  await disk.makeFolder(to);
  const buffer = new Uint8Array(CHUNK_BYTES);
  for (const name of await disk.list(from)) {
    const source = await disk.open(join(from, name), "read");
    try {
      const copy = await disk.open(join(to, name), "create");
      try {
        const size = await source.size();
        for (let offset = 0; offset < size; offset += CHUNK_BYTES)
          await copy.write([await source.read(offset, CHUNK_BYTES, buffer)], offset);
      } finally {
        await copy.close();
      }
    } finally {
      await source.close();
    }
  }
}

interface LoadedStore {
  readonly store: Store;
  readonly machine: StateMachine;
  readonly state: RecoveredState;
}

/**
 * Applies the remaining entries of the WAL. If the WAL cannot be read or an entry fails, it returns the reason instead
 * of throwing, because the WAL may contain the very entry that crashed the member.
 */
async function applyLog(options: StoppedMemberOptions, loaded: LoadedStore): Promise<string | undefined> {
  const { store, machine, state } = loaded;
  const flush = async (): Promise<void> => {
    const position = { index: machine.consistentIndex, term: machine.term, confState: state.confState };
    await store.write(runToCompletion(machine.seal(position)), { sync: false });
    machine.buffer.onFlushed();
  };
  const entries = await entriesAfter(options, state).catch(messageOf);
  if (typeof entries === "string") return entries;
  for (const entry of entries) {
    const failure = await applyEntry(loaded, entry).catch(messageOf);
    if (failure !== undefined || entry === entries.at(-1) || machine.buffer.bytes >= CHUNK_BYTES) await flush();
    if (failure !== undefined) return `entry ${String(entry.index)} cannot be applied: ${failure}`;
  }
  return undefined;
}

async function entriesAfter({ disk, folder }: StoppedMemberOptions, state: RecoveredState): Promise<readonly Entry[]> {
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

/**
 * Applies one entry. A membership change is treated as an empty entry, because a restore of the database replaces the
 * members.
 */
async function applyEntry({ store, machine }: LoadedStore, entry: Entry): Promise<undefined> {
  const { type, data } = entry;
  const request = type === EntryType.Normal && data && data.length > 0 ? decodeEntryRequest(data) : undefined;
  const applySteps = machine.apply(entry, request, { nowMs: 0, hasWaitingRequest: false });
  for (let step = applySteps.next(); !step.done;) {
    const rows = typeof step.value === "object" ? await store.getMany(step.value.map(rowKey)) : undefined;
    step = applySteps.next(rows?.map((row) => must(row, "every record in the index exists in the store")));
  }
  return undefined;
}

async function* streamDatabase(store: Store): AsyncGenerator<Uint8Array> {
  const scan = store.scan(ALL_BUCKETS);
  try {
    yield* databaseChunks(await layOutDatabase(BUCKETS, scanRows(scan)), BUCKETS, scanRows(scan));
  } finally {
    await scan.close();
  }
}

async function* scanRows(scan: StoreScan): RowBatches {
  scan.rewind();
  for (let rows = await scan.next(CHUNK_BYTES); rows.length > 0; rows = await scan.next(CHUNK_BYTES))
    yield rows.map(([storeKey, value]) => ({ ...splitBucketKey(storeKey), value }));
}
