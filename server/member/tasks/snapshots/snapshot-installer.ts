import { join } from "node:path";
import { assert } from "../../../lib/base/assert.ts";
import { equalBytes } from "../../../lib/base/bytes.ts";
import type { Index } from "../../../lib/base/ids.ts";
import { StateMachine, type StateMachineOptions } from "../../../state/apply/state-machine.ts";
import { META } from "../../../storage/backend/buckets.ts";
import type { Store } from "../../../storage/backend/store.ts";
import { readUint64 } from "../../../storage/backend/uint64.ts";
import { storeFolder } from "../../data-dir/store/store-folders.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import { DiskError } from "../../../lib/ports/disk-error.ts";
import type { ReceivedSnapshot } from "../../../lib/ports/log.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { AlarmType } from "../../../lib/proto/gen/rpc_pb.js";
import type { Snapshot } from "../../../lib/proto/raft-message.ts";
import type { DataFolder } from "../../data-dir/data-folder.ts";
import { warnOfUnreadableNames } from "../../data-dir/store/warn-of-unreadable-names.ts";
import type { RowBatches } from "../../../storage/snapshot/database-stream.ts";
import { incomingDatabase, type IncomingDatabase } from "../../../storage/snapshot/incoming-database.ts";
import { ImportLoader } from "../../data-dir/store/import-loader.ts";
import { importDatabase, positionRows, termRows } from "../../data-dir/store/import-database.ts";
import { loadStore } from "../../data-dir/store/load-store.ts";
import { writeStoreIdentity, type LogIdentity } from "../../data-dir/safeguards/identity-marker.ts";
import type { StoreTask } from "../catch-up-stats.ts";
import { NodeStats } from "../node-stats.ts";
import type { Pins } from "../../../lib/base/pins.ts";
import type { Replica } from "../../data-dir/replica.ts";
import { meteredStore } from "../../../storage/backend/metered-store.ts";
import type { WorkQueue } from "../../../lib/scheduling/work-queue.ts";
import { progressLog } from "../../../lib/ports/progress-log.ts";
import { MemberRowCorrector } from "./member-row-corrector.ts";
import { reclaimAhead } from "./reclaim-ahead.ts";
import { SnapshotError } from "../../../storage/snapshot/snapshot-error.ts";

/** An import lets other work run after this many rows or bytes. */
const SLICE_ROWS = 500;
const SLICE_BYTES = 1024 * 1024;

export interface SnapshotInstallerOptions {
  readonly disk: Disk;
  readonly folder: DataFolder;
  readonly openStore: (folder: string) => Promise<Store>;
  /** Calls `Store.reclaim` on the current store. */
  readonly reclaim: (bytes: number) => Promise<void>;
  /** Identifies the log that the new store will belong to. */
  readonly logIdentity: LogIdentity;
  readonly machine: StateMachineOptions;
  /** Called before a second key index is built. */
  readonly makeRoom?: () => void;
  readonly workQueue: WorkQueue;
  readonly logger: Logger;
  /** Tracks the reads in progress. Each read holds a pin, and the old store stays open until its pins are released. */
  readonly readers: readonly Pins[];
  readonly onFailure: (error: unknown) => void;
  readonly stats?: NodeStats | undefined;
}

/**
 * Installs a snapshot from the leader. It imports the snapshot into a new store beside the current one, and then
 * switches to that store with one atomic rename.
 */
export class SnapshotInstaller {
  readonly #options: SnapshotInstallerOptions;
  readonly #stats: NodeStats;
  /**
   * The folders of the received stores, by snapshot index. A folder is listed from the time that Raft accepts its
   * snapshot until the snapshot is installed.
   */
  readonly #acceptedFolders = new Map<Index, string>();
  /**
   * The state that was loaded during the last import. Only one is kept, because each holds a whole key index. Any other
   * received store is loaded from disk.
   */
  #loaded: { readonly folder: string; readonly loader: ImportLoader } | undefined;
  /** The state that is being loaded from a received store. */
  #loading: StateMachine | undefined;
  #nextFileNumber = 0;

  constructor(options: SnapshotInstallerOptions) {
    this.#options = options;
    this.#stats = options.stats ?? new NodeStats();
  }

  /** The state of a snapshot that has not replaced the member's own yet. */
  get incomingMachine(): StateMachine | undefined {
    return this.#loading ?? this.#loaded?.loader.machine;
  }

  /**
   * Receives the body of a snapshot message and imports it into a new store. Resolves with the store's folder once the
   * store is complete and synced. The caller must pass the folder to `accept` or `discard`. File names are never
   * reused, because an abandoned transfer may still be writing to its file.
   */
  async receive(metadata: ReceivedSnapshot, body: AsyncIterable<Uint8Array>, onProgress?: () => void): Promise<string> {
    const { disk, folder, logger } = this.#options;
    const stop = this.#stats.start(this.#stats.disk.receivedSeconds);
    const name = `${metadata.index.toString(16).padStart(16, "0")}-${String(this.#nextFileNumber++)}`;
    const file = join(folder.snapshots, `${name}.snap.db`);
    const newFolder = join(folder.snapshots, `store-${name}`);
    this.#stats.catchUp.begin("ReceivingSnapshot");
    this.#options.makeRoom?.();
    try {
      await this.#importSnapshot(newFolder, file, metadata, this.#trackBody(body), onProgress);
      stop();
      logger.info("received and saved database snapshot", { "snapshot-index": metadata.index });
      return newFolder;
    } catch (error) {
      await this.discard(newFolder);
      if (error instanceof DiskError && error.isFull) {
        const advice =
          "not enough disk space for the leader's snapshot; this member cannot catch up until you free up disk space";
        logger.error(advice, { folder: folder.root, error: error.message });
      }
      throw error;
    } finally {
      this.#stats.catchUp.end("ReceivingSnapshot", "ImportingSnapshot");
      await disk.remove(file);
    }
  }

  /** Keeps a received store whose snapshot Raft has accepted, until it is installed. */
  accept(index: Index, newFolder: string): void {
    this.#acceptedFolders.set(index, newFolder);
  }

  /** Deletes a received store whose snapshot Raft did not accept. */
  async discard(newFolder: string): Promise<void> {
    if (this.#loaded?.folder === newFolder) this.#loaded = undefined;
    await this.#options.disk.remove(newFolder);
  }

  /**
   * Deletes the accepted stores at or below the applied index. Raft sometimes uses an accepted snapshot only to advance
   * its commit index, and then never installs it.
   */
  async discardObsolete(applied: Index): Promise<void> {
    for (const [index, newFolder] of this.#acceptedFolders) {
      if (index > applied) continue;
      this.#acceptedFolders.delete(index);
      await this.discard(newFolder);
    }
  }

  /**
   * Replaces the current store with the received one. No entries may be applied meanwhile. A crash before the rename
   * leaves the old store. A crash after it leaves the new one, and `recover` then updates the WAL.
   */
  async install(snapshot: Snapshot, replica: Replica): Promise<void> {
    const { disk, folder, openStore, logger, onFailure } = this.#options;
    const { index, confState } = snapshot.metadata;
    const newFolder = this.#acceptedFolders.get(index);
    assert(newFolder !== undefined, "the body of a snapshot is received before Raft accepts its message");
    this.#acceptedFolders.delete(index);
    const targetFolder = storeFolder(folder, index);
    await disk.remove(targetFolder);
    await disk.rename(newFolder, targetFolder);
    await disk.syncFolder(folder.stores);
    const old = { store: replica.store, folder: replica.storeFolder };
    const store = await openStore(targetFolder);
    const machine = await this.#loadState(newFolder, store);
    warnOfUnreadableNames(machine, logger);
    // The snapshot includes this member's NOSPACE alarm, but does not record that the key index's memory limit caused
    // it. Carry that flag over from the old state.
    if (
      replica.machine.indexMemory.hasCausedNoSpaceAlarm &&
      machine.alarms.isRaisedBy(machine.memberId, AlarmType.NOSPACE)
    )
      machine.indexMemory.setCausedNoSpaceAlarm(true);
    replica.machine = machine;
    this.#loading = undefined;
    replica.store = store;
    replica.storeFolder = targetFolder;
    replica.confState = confState;
    this.#closeAndDeleteStore(old.store, old.folder).catch(onFailure);
    logger.info("applied snapshot", { "snapshot-index": index, "current-revision": machine.mvcc.currentRevision });
  }

  /** Returns the state of the store that was received into `newFolder`. */
  async #loadState(newFolder: string, store: Store): Promise<StateMachine> {
    const { machine: options, workQueue } = this.#options;
    const loaded = this.#loaded;
    if (loaded?.folder === newFolder) {
      [this.#loading, this.#loaded] = [loaded.loader.machine, undefined];
      await workQueue.run(loaded.loader.finish());
      return loaded.loader.machine;
    }
    const machine = (this.#loading = new StateMachine(options));
    this.#stats.catchUp.begin("LoadingStore");
    const onLoaded = this.#trackProgress("LoadingStore", "loading database snapshot");
    const metered = meteredStore(store, (_, bytes) => onLoaded(bytes));
    await loadStore(metered, machine, { run: (work) => workQueue.run(work) });
    this.#stats.catchUp.end("LoadingStore");
    return machine;
  }

  /** Closes and deletes the old store, once the reads that are still using it have finished. */
  async #closeAndDeleteStore(store: Store, path: string): Promise<void> {
    const { disk, readers } = this.#options;
    await Promise.all(readers.map((pins) => pins.waitForExistingPins()));
    await store.close();
    await disk.remove(path);
  }

  /** Returns a function that counts and logs the progress of one phase. */
  #trackProgress(step: StoreTask["step"], message: string): (bytes: number) => void {
    const log = progressLog(this.#options.logger, message);
    return (bytes) => {
      this.#stats.catchUp.add(step, bytes);
      log(bytes);
    };
  }

  async *#trackBody(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const onReceived = this.#trackProgress("ReceivingSnapshot", "saving database snapshot");
    for await (const chunk of body) {
      onReceived(chunk.length);
      yield chunk;
    }
    this.#stats.catchUp.begin("ImportingSnapshot");
  }

  /**
   * Makes space for a snapshot. A failure does not stop the transfer, because the store may just have been closed. A
   * damaged store reports its failure itself.
   */
  async #reclaim(bytes: number): Promise<void> {
    try {
      await this.#options.reclaim(bytes);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#options.logger.warn("failed to collect garbage for an incoming snapshot", { error: error.message });
    }
  }

  /** Yields the same rows, and lets other work run between slices of them. */
  async *#inSlices(batches: RowBatches): RowBatches {
    let [count, bytes] = [0, 0];
    for await (const rows of batches) {
      yield rows;
      for (const { key, value } of rows) bytes += key.length + value.length;
      count += rows.length;
      if (count < SLICE_ROWS && bytes < SLICE_BYTES) continue;
      [count, bytes] = [0, 0];
      await this.#options.workQueue.next();
    }
  }

  /**
   * Builds the new store. The temporary file is not synced, because it is discarded if the member crashes before the
   * store is complete.
   */
  async #importSnapshot(
    newFolder: string,
    path: string,
    metadata: ReceivedSnapshot,
    body: AsyncIterable<Uint8Array>,
    onProgress?: () => void,
  ): Promise<void> {
    const { disk, folder, openStore, logIdentity, machine } = this.#options;
    let index = metadata.index;
    await disk.remove(path);
    const file = await disk.open(path, "create");
    let database: IncomingDatabase | undefined;
    let store: Store | undefined;
    try {
      const reclaim = (bytes: number): Promise<void> => this.#reclaim(bytes);
      database = await incomingDatabase(
        reclaimAhead(body, () => database, reclaim),
        file,
      );
      this.#stats.catchUp.setTotal("ReceivingSnapshot", database.sizeBytes);
      const loader = database.isInOrder ? new ImportLoader(new StateMachine(machine)) : undefined;
      this.#loaded = loader && { folder: newFolder, loader };
      const onImported = this.#trackProgress("ImportingSnapshot", "importing database snapshot");
      store = meteredStore(await openStore(newFolder), (_, bytes) => {
        onImported(bytes);
        onProgress?.();
      });
      const members = new MemberRowCorrector(metadata.confState);
      await importDatabase(this.#inSlices(database.rows()), store, {
        loader,
        change: (row) => members.correct(row),
        visit: (row) => {
          const { bucket, key, value } = row;
          if (bucket === "meta" && equalBytes(key, META.consistentIndex)) index = Math.max(index, readUint64(value));
          return !members.isStale(row);
        },
        // The message gives a lower bound for the log position of this state. A snapshot from etcd may be slightly
        // ahead of it.
        finish: () => [...positionRows({ ...metadata, index }), ...termRows(metadata.terms)],
        sync: (write) => this.#stats.timed(this.#stats.disk.receivedSyncSeconds, write),
      });
      // Raft would never learn of a change in those entries. The leader sends another snapshot.
      if (index > metadata.index && members.haveMembersChanged)
        throw new SnapshotError("the members have changed since the index in its message", path);
    } finally {
      await file.close();
      await store?.close();
    }
    await writeStoreIdentity(disk, newFolder, { ...logIdentity, bornAt: index, walFolder: folder.wal });
  }
}
