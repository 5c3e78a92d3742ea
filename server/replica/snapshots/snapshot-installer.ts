import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { Index } from "../../base/ids.ts";
import { StateMachine, type StateMachineOptions } from "../../apply/state-machine.ts";
import { META } from "../../backend/buckets.ts";
import type { Store } from "../../backend/store.ts";
import { readUint64 } from "../../backend/uint64.ts";
import type { Disk } from "../../ports/disk.ts";
import { DiskError } from "../../ports/disk-error.ts";
import type { Logger } from "../../ports/logger.ts";
import { AlarmType } from "../../proto/gen/rpc_pb.js";
import type { Snapshot, SnapshotMetadata } from "../../proto/raft-message.ts";
import { storeFolder, type DataFolder } from "../../data-dir/data-folder.ts";
import { warnOfUnreadableNames } from "../../data-dir/store/warn-of-unreadable-names.ts";
import { drainDatabase } from "../../snapshot/drain-database.ts";
import { importDatabase, positionRows } from "../../data-dir/store/import-database.ts";
import { loadStore } from "../../data-dir/store/load-store.ts";
import { writeStoreIdentity, type LogIdentity } from "../../data-dir/safeguards/identity-marker.ts";
import { NodeStats } from "../node-stats.ts";
import type { Pins } from "../store/pins.ts";
import type { Replica } from "../../data-dir/replica.ts";
import { meteredStore } from "../../data-dir/store/metered-store.ts";
import type { WorkQueue } from "../../scheduling/work-queue.ts";
import { progressLog } from "../../ports/progress-log.ts";

export interface SnapshotInstallerOptions {
  readonly disk: Disk;
  readonly folder: DataFolder;
  readonly openStore: (folder: string) => Promise<Store>;
  /** The log that the fresh store will belong to. */
  readonly mark: LogIdentity;
  readonly machine: StateMachineOptions;
  readonly workQueue: WorkQueue;
  readonly logger: Logger;
  /** Held by whoever reads the store. */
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
  /** Stores that raft has taken and that are not in place yet, by their index. */
  readonly #accepted = new Map<Index, string>();
  #nextFileNumber = 0;

  constructor(options: SnapshotInstallerOptions) {
    this.#options = options;
    this.#stats = options.stats ?? new NodeStats();
  }

  /**
   * Takes in the database of a snapshot message. The store is complete and synced when it resolves; the caller gives
   * it to `take` or to `discard`. Names are never used twice: a sender that was given up may still be sending.
   */
  async receive(metadata: SnapshotMetadata, body: AsyncIterable<Uint8Array>, onProgress?: () => void): Promise<string> {
    const { disk, folder, logger } = this.#options;
    const stop = this.#stats.start(this.#stats.disk.receivedSeconds);
    const name = `${metadata.index.toString(16).padStart(16, "0")}-${String(this.#nextFileNumber++)}`;
    const file = join(folder.snapshots, `${name}.snap.db`);
    const newFolder = join(folder.snapshots, `store-${name}`);
    this.#stats.catchUp.snapshots++;
    try {
      await receiveFile(disk, file, body, this.#trackProgress("saving database snapshot"));
      await this.#importSnapshot(newFolder, file, metadata, onProgress);
      stop();
      logger.info("received and saved database snapshot", { "snapshot-index": metadata.index });
      return newFolder;
    } catch (error) {
      await disk.remove(newFolder);
      if (error instanceof DiskError && error.isFull) {
        const advice =
          "not enough disk space for the leader's snapshot; this member cannot catch up until you free up disk space";
        logger.error(advice, { folder: folder.root, error: error.message });
      }
      throw error;
    } finally {
      await disk.remove(file);
    }
  }

  /** Raft will have it installed. */
  accept(index: Index, newFolder: string): void {
    this.#accepted.set(index, newFolder);
  }

  /** Raft did not want the snapshot after all. */
  async discard(newFolder: string): Promise<void> {
    await this.#options.disk.remove(newFolder);
  }

  /** Raft may have taken a snapshot only as a proof that entries are committed: then nobody installs it. */
  async discardObsolete(applied: Index): Promise<void> {
    for (const [index, newFolder] of this.#accepted) {
      if (index > applied) continue;
      this.#accepted.delete(index);
      await this.discard(newFolder);
    }
  }

  /**
   * Puts the received store in the place of the present one. Nothing is being applied meanwhile. A crash before the
   * rename leaves the old store, a crash after it the new one (`recover` then tells the WAL).
   */
  async install(snapshot: Snapshot, replica: Replica): Promise<void> {
    const { disk, folder, machine: options, openStore, workQueue, logger, onFailure } = this.#options;
    const { index, confState } = snapshot.metadata;
    const newFolder = this.#accepted.get(index);
    assert(newFolder !== undefined, "the database of a snapshot is received before raft takes its message");
    this.#accepted.delete(index);
    const targetFolder = storeFolder(folder, index);
    await disk.remove(targetFolder);
    await disk.rename(newFolder, targetFolder);
    await disk.syncFolder(folder.member);
    const old = { store: replica.store, folder: replica.storeFolder };
    const store = await openStore(targetFolder);
    const machine = new StateMachine(options);
    const onLoaded = this.#trackProgress("loading database snapshot");
    const metered = meteredStore(store, (_, bytes) => onLoaded(bytes));
    await loadStore(metered, machine, (work) => workQueue.run(work));
    warnOfUnreadableNames(machine, logger);
    // A snapshot holds this member's alarm, but not its cause.
    if (replica.machine.indexMemory.hasCausedAlarm && machine.alarms.isRaisedBy(machine.memberId, AlarmType.NOSPACE))
      machine.indexMemory.setCausedAlarm(true);
    replica.machine = machine;
    replica.store = store;
    replica.storeFolder = targetFolder;
    replica.confState = confState;
    this.#retire(old.store, old.folder).catch(onFailure);
    logger.info("applied snapshot", { "snapshot-index": index, "current-revision": machine.mvcc.currentRevision });
  }

  /** Reads that began before may still be going on in the old store. */
  async #retire(store: Store, path: string): Promise<void> {
    const { disk, readers } = this.#options;
    await Promise.all(readers.map((pins) => pins.waitForExistingPins()));
    await store.close();
    await disk.remove(path);
  }

  /** Counts and logs the progress of one phase. */
  #trackProgress(message: string): (bytes: number) => void {
    const log = progressLog(this.#options.logger, message);
    return (bytes) => {
      this.#stats.catchUp.bytes += bytes;
      log(bytes);
    };
  }

  async #importSnapshot(
    newFolder: string,
    file: string,
    metadata: SnapshotMetadata,
    onProgress?: () => void,
  ): Promise<void> {
    const { disk, folder, openStore, mark } = this.#options;
    const onImported = this.#trackProgress("importing database snapshot");
    const store = meteredStore(await openStore(newFolder), (_, bytes) => {
      onImported(bytes);
      onProgress?.();
    });
    const database = await disk.open(file, "existing");
    let index = metadata.index;
    try {
      await importDatabase(drainDatabase(database), store, {
        visit: ({ bucket, key, value }) => {
          if (bucket === "meta" && equalBytes(key, META.consistentIndex)) index = Math.max(index, readUint64(value));
          return true;
        },
        // The message says where in the log this state belongs at least; etcd's database may be a little further.
        finish: () => positionRows({ ...metadata, index }),
        sync: (write) => this.#stats.timed(this.#stats.disk.receivedSyncSeconds, write),
      });
    } finally {
      await database.close();
      await store.close();
    }
    await writeStoreIdentity(disk, newFolder, { ...mark, bornAt: index, walFolder: folder.wal });
  }
}

/** Not synced: what stays is the store that it becomes, and a crash before that leaves nothing of it. */
async function receiveFile(
  disk: Disk,
  path: string,
  body: AsyncIterable<Uint8Array>,
  onWritten: (bytes: number) => void,
): Promise<void> {
  await disk.remove(path);
  const file = await disk.open(path, "create");
  try {
    let position = 0;
    for await (const chunk of body) {
      await file.write([chunk], position);
      position += chunk.length;
      onWritten(chunk.length);
    }
  } finally {
    await file.close();
  }
}
