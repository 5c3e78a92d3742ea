import type { StateMachineOptions } from "../../state/apply/state-machine.ts";
import { AppliedIndex } from "../tasks/applied-index.ts";
import { AuthChanges } from "../tasks/auth-changes.ts";
import { Compactor } from "../tasks/store/compactor.ts";
import { Defragmenter } from "../tasks/store/defragmenter.ts";
import { Hashing } from "../tasks/integrity/hashing.ts";
import { IndexSaver } from "../tasks/store/index-saver.ts";
import { LocalSnapshotter } from "../tasks/snapshots/local-snapshotter.ts";
import type { Log } from "../../lib/ports/log.ts";
import type { PeerCalls } from "../../lib/ports/network.ts";
import type { NodeConfig, NodeDependencies } from "./node-options.ts";
import { NodeStats } from "../tasks/node-stats.ts";
import { Pins } from "../../lib/base/pins.ts";
import type { Recovered } from "../data-dir/recovered.ts";
import { SnapshotInstaller } from "../tasks/snapshots/snapshot-installer.ts";
import { SnapshotSource } from "../tasks/snapshots/snapshot-source.ts";
import { RecordFetcher } from "../tasks/store/record-fetcher.ts";
import { RecordSource } from "../tasks/store/record-source.ts";
import { StoreFlusher } from "../tasks/store/store-flusher.ts";
import { StoreReader } from "../tasks/store/store-reader.ts";
import { SLICED_WORK } from "../../lib/scheduling/limits.ts";
import { WorkQueue } from "../../lib/scheduling/work-queue.ts";
import { Watchers } from "../tasks/store/watchers.ts";
import type { RetentionSpace } from "../../consensus/driver/log-retention.ts";
import { NO_KNOWN_DAMAGE, type KnownDamage } from "../../lib/ports/known-damage.ts";
import { writeStandbyMarker } from "../data-dir/safeguards/standby-marker.ts";

/** The components that read, write and maintain the store. They do not depend on clients. */
export interface StateComponents {
  readonly applied: AppliedIndex;
  readonly authChanges: AuthChanges;
  readonly workQueue: WorkQueue;
  readonly flusher: StoreFlusher;
  readonly reader: StoreReader;
  readonly records: RecordSource;
  readonly watchers: Watchers;
  readonly hashing: Hashing;
  readonly compactor: Compactor;
  readonly localSnapshotter: LocalSnapshotter;
  readonly indexSaver: IndexSaver;
  readonly snapshots: SnapshotSource;
  readonly installer: SnapshotInstaller;
  readonly defragmenter: Defragmenter;
  readonly retentionSpace: RetentionSpace;
  readonly stats: NodeStats;
  readonly knownDamage: KnownDamage;
  /** The number of reads in progress that keep a compaction from deleting rows. */
  readonly openReads: () => number;
}

/** Creates a member's store components from its recovered state. */
export function makeStateComponents(
  config: NodeConfig,
  dependencies: NodeDependencies,
  recovered: Recovered,
  machine: StateMachineOptions,
  { log, calls }: { readonly log: () => Log; readonly calls: PeerCalls },
): StateComponents {
  const { clock, logger, disk, folder, freeBytes, onFatal: onFailure } = dependencies;
  const { selfId, replica } = recovered;
  const applied = new AppliedIndex(recovered.log.appliedIndex);
  /** Tracks reads in progress. Each read holds a pin, which keeps a later compaction from deleting rows. */
  const pins = new Pins();
  /** Tracks the snapshots and hashes that are scanning the store. */
  const scanPins = new Pins();
  const workQueue = new WorkQueue(clock, SLICED_WORK);
  const { stats = new NodeStats(), collectDropped, knownDamage = NO_KNOWN_DAMAGE } = dependencies;
  const prepare = flushPreparation(dependencies, recovered, log);
  const flusher = new StoreFlusher(replica, clock, onFailure, stats, config.flushLimits, prepare);
  const records = new RecordSource({ selfId, replica, pins, calls, clusterProgress: () => log().clusterProgress() });
  const reads = { replica, records, flusher, pins, scanPins, workQueue, stats };
  const hashing = new Hashing(reads);
  const { savedIndexRecords: minRecords, heldEventBytes, revisionBytes } = config;
  const background = { ...reads, clock, logger, onFailure };
  const indexSaver = new IndexSaver({ ...background, knownDamage, minRecords });
  return {
    applied,
    authChanges: new AuthChanges(replica),
    workQueue,
    flusher,
    reader: new StoreReader(replica, pins, workQueue, clock, new RecordFetcher(clock, records)),
    records,
    watchers: new Watchers({ ...reads, clock, onFailure, heldEventBytes, revisionBytes }),
    hashing,
    stats,
    knownDamage,
    openReads: () => pins.count + scanPins.count,
    compactor: new Compactor({
      ...background,
      hashing,
      indexSaver,
      batchLimit: config.compactionBatchLimit,
      pauseMs: config.compactionPauseMs,
    }),
    localSnapshotter: new LocalSnapshotter({
      applied,
      flush: () => flusher.flush(),
      flushed: () => flusher.flushedPosition,
      log,
      onFailure,
      snapshotIndex: recovered.log.snapshot?.index ?? 0,
      ...config,
    }),
    indexSaver,
    snapshots: new SnapshotSource({ ...reads, clock, logger, knownDamage }),
    installer: new SnapshotInstaller({
      ...reads,
      disk,
      folder,
      openStore: dependencies.openStore,
      reclaim: (bytes) => replica.store.reclaim(bytes),
      makeRoom: () => replica.machine.mvcc.limitCache(0),
      logIdentity: recovered.logIdentity,
      machine,
      logger,
      readers: [pins, scanPins],
      onFailure,
    }),
    retentionSpace: { snapshotBytes: () => replica.machine.sizes.dbSizeInUse, freeBytes: () => freeBytes(folder.wal) },
    defragmenter: new Defragmenter({ replica, flusher, clock, logger, stats, collectDropped }),
  };
}

/** Returns a function that makes durable what a flush relies on: the log, and the record that there has been a standby. */
function flushPreparation(
  { disk, folder }: NodeDependencies,
  { replica }: Recovered,
  log: () => Log,
): () => Promise<unknown> | undefined {
  let isStandbyRecorded = false;
  return () => {
    const logSynced = log().syncCommitted();
    if (isStandbyRecorded || !replica.machine.membership.hasSeenStandby) return logSynced;
    isStandbyRecorded = true;
    return Promise.all([logSynced, writeStandbyMarker(disk, folder)]);
  };
}
