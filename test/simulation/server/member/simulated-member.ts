import { DEFAULT_COMPATIBILITY } from "#/server/lib/base/compatibility.ts";
import { Consensus, type LogComponents } from "#/server/consensus/driver/consensus.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import type { InitialMember } from "#/server/member/data-dir/bootstrap/bootstrap.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import type { NodeConfig } from "#/server/member/assembly/node-options.ts";
import { startNode } from "#/server/member/assembly/start-node.ts";
import type { ApplyBatch, LogStart } from "#/server/lib/ports/log.ts";
import type { LogFields, Logger } from "#/server/lib/ports/logger.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { isGateOn, type Circumstances } from "./circumstances.ts";
import type { DurabilityChecker } from "./durability-checker.ts";
import { processDisk } from "./process-disk.ts";
import type { SimulatedNetwork } from "./simulated-network.ts";
import { SimulatedProcess, type ClockSkew } from "./simulated-process.ts";
import { diskRangeReader } from "#/test/support/storage/disk-range-reader.ts";
import { SimulatedStores } from "./simulated-stores.ts";
import type { VirtualTime } from "./virtual-time.ts";
import { openSimulatedStore } from "./open-simulated-store.ts";
import { hasStandbyMarker } from "#/server/member/data-dir/safeguards/standby-marker.ts";

export const TICK_MS = 100;
export const ELECTION_TICKS = 10;

/** Deliberate bugs that a correct member never has. A checker must detect each of them. */
export interface PlantedFaults {
  readonly doesDiskSyncLie?: boolean;
  readonly doesStoreSyncLie?: boolean;
  readonly doesValueSyncLie?: boolean;
  /** Whether Raft learns of a sync before the WAL has completed it. */
  readonly doesSkipSyncWait?: boolean;
  /** Adds a bug to a node that has started. */
  readonly injectBug?: (node: Node) => Node;
}

/** The environment that all members share. */
export interface MemberWorld {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly network: SimulatedNetwork;
  readonly planted: PlantedFaults;
  readonly circumstances: Circumstances;
  /** Overrides for the default node configuration. */
  readonly config?: Partial<NodeConfig>;
  readonly durability?: DurabilityChecker;
  /** Returns the free space on the volume of a folder. By default, there is no limit. */
  readonly freeBytes?: (folder: string) => number;
  /** Called with the entries that a member is about to apply. */
  readonly onCommitted?: (member: SimulatedMember, batch: ApplyBatch) => void;
  readonly onLog: (member: SimulatedMember, message: string, fields: LogFields) => void;
  /** Called when a member exits although the simulation did not stop it, which indicates a bug. */
  readonly onFatal: (member: SimulatedMember, error: unknown) => void;
  readonly onStarted: (member: SimulatedMember, node: Node) => void;
}

/** One member's machine: its disk, its clock and the process that currently runs on it. */
export class SimulatedMember {
  readonly name: string;
  readonly peerUrl: string;
  readonly #world: MemberWorld;
  readonly #initialCluster: () => readonly InitialMember[];
  readonly #clusterState: "new" | "existing";
  readonly #skew: ClockSkew;
  /** Most members have the current format from the beginning. The others migrate their stores after a restart. */
  readonly #firstUpgradedStart: number;
  #stores = new SimulatedStores();
  #disk = new SimulatedDisk();
  #process: SimulatedProcess | undefined;
  #node: Node | undefined;
  #callsUntilCrash = Infinity;
  #isCrashPowerCut = false;
  /** The I/O call at which the last crash occurred. It shows whether crashes hit all kinds of calls. */
  lastCrash = "";
  /** Whether the member was removed from the cluster. A removed member is not restarted. */
  isRemoved = false;
  starts = 0;

  constructor(options: {
    readonly name: string;
    readonly peerUrl: string;
    readonly world: MemberWorld;
    /** Returns the members that the `--initial-cluster` flag lists when this member starts. */
    readonly cluster: () => readonly InitialMember[];
    readonly clusterState: "new" | "existing";
  }) {
    this.name = options.name;
    this.peerUrl = options.peerUrl;
    this.#world = options.world;
    this.#initialCluster = options.cluster;
    this.#clusterState = options.clusterState;
    const { random } = options.world;
    this.#skew = { rate: 0.97 + random.below(60) / 1000, unixOffsetMs: random.below(120_000) - 60_000 };
    this.#firstUpgradedStart = [1, 1, 2, 3][random.below(4)] ?? 1;
  }

  /** The node, if it has started and its process is alive. */
  get node(): Node | undefined {
    return this.#process?.isAlive === true ? this.#node : undefined;
  }

  get id(): NodeId | undefined {
    return this.#node?.selfId;
  }

  get process(): SimulatedProcess | undefined {
    return this.#process;
  }

  get isAlive(): boolean {
    return this.#process?.isAlive === true;
  }

  start(): void {
    if (this.isAlive || this.isRemoved) return;
    this.starts++;
    this.#callsUntilCrash = Infinity;
    const { time, random } = this.#world;
    const process = new SimulatedProcess({
      time,
      random,
      skew: this.#skew,
      diesAt: (operation, path) => this.#shouldCrash(operation, path),
    });
    this.#process = process;
    this.#node = undefined;
    this.#run(process).then(
      (node) => {
        if (!process.isAlive) return;
        this.#node = this.#world.planted.injectBug?.(node) ?? node;
        this.#world.onStarted(this, this.#node);
      },
      (error: unknown) => {
        this.#handleFailure(process, error);
      },
    );
  }

  hasStandbyMarker() {
    return hasStandbyMarker(this.#disk, dataFolder("/data", undefined));
  }

  /** Kills the process immediately. Everything that it wrote stays on the disk. */
  kill(): void {
    this.#process?.kill();
  }

  /** Kills the process and simulates the loss of unsynced writes. */
  cutPower(): void {
    this.#world.network.onPowerCut(this.#process);
    this.kill();
    this.#disk = this.#disk.cutPower(this.#world.random);
    this.#stores.cutPower(this.#world.random);
  }

  /** Copies the volume. The returned function kills the process, and replaces the volume with that copy. */
  copyVolume(): () => void {
    const [disk, stores] = [this.#disk.copy(), this.#stores.copy()];
    return () => {
      this.kill();
      [this.#disk, this.#stores] = [disk.copy(), stores.copy()];
    };
  }

  /** Makes the process crash after the given number of disk calls, regardless of their kind. */
  scheduleCrash(calls: number, isPowerCut: boolean): void {
    this.#callsUntilCrash = calls;
    this.#isCrashPowerCut = isPowerCut;
  }

  cancelScheduledCrash(): void {
    this.#callsUntilCrash = Infinity;
  }

  #shouldCrash(operation: string, path: string): boolean {
    if (--this.#callsUntilCrash > 0) return false;
    this.#callsUntilCrash = Infinity;
    this.lastCrash = `${operation} ${path}`;
    if (this.#isCrashPowerCut) this.#world.time.after(0, () => this.cutPower());
    return true;
  }

  #handleFailure(process: SimulatedProcess, error: unknown): void {
    if (!process.isAlive) return;
    process.kill();
    if (isRetryableBootstrapError(error)) return;
    this.#world.onFatal(this, error);
  }

  #run(process: SimulatedProcess): Promise<Node> {
    const { network, planted, random } = this.#world;
    const disk = processDisk(this.#disk, process, { doesSyncLie: planted.doesDiskSyncLie ?? false });
    const peerUrls = [this.peerUrl];
    const onFailure = (error: unknown): void => {
      this.#handleFailure(process, error);
    };
    return startNode(this.#config(), {
      disk,
      random,
      folder: dataFolder("/data", undefined),
      walSegmentBytes: this.#world.circumstances.walSegmentBytes,
      lock: (path) => disk.lock(path),
      freeBytes: (folder) => Promise.resolve(this.#world.freeBytes?.(folder) ?? Infinity),
      openStore: (path) =>
        openSimulatedStore(path, {
          openRows: (folder) =>
            this.#stores.open(disk, process, folder, { doesSyncLie: planted.doesStoreSyncLie ?? false }),
          disk: processDisk(this.#disk, process, { doesSyncLie: planted.doesValueSyncLie ?? false }),
          rangeReader: diskRangeReader(disk),
          clock: process,
          isOldRelease: this.starts < this.#firstUpgradedStart,
          onFailure,
        }),
      clock: process,
      logger: this.#logger(process),
      createPeerCalls: () => network.calls(process, peerUrls),
      openLog: (start, components) =>
        new Consensus({
          ...start,
          ...this.#observed(start, components),
          random,
          clock: process,
          logger: this.#logger(process),
          connect: (handlers, peers) =>
            network.connect({ process, handlers, peerUrls, hasEarlyCommit: start.hasEarlyCommit }, peers),
          onFailure,
        }),
      onFatal: onFailure,
      onRemoved: () => {
        this.isRemoved = true;
        this.kill();
      },
    });
  }

  /** Lets the checkers see the log's syncs and commits. */
  #observed({ selfId, recovered }: LogStart, components: LogComponents): LogComponents {
    const { durability, planted, onCommitted } = this.#world;
    const { wal, client } = components;
    durability?.observe(selfId, wal, recovered);
    if (planted.doesSkipSyncWait) {
      const append = wal.append.bind(wal);
      wal.append = async (records) => void append(records);
    }
    const observeCommit = (batch: ApplyBatch): void => {
      onCommitted?.(this, batch);
      client.onCommitted(batch);
    };
    const retentionSpace = {
      ...components.retentionSpace,
      snapshotBytes: () => this.#world.circumstances.snapshotBytes,
    };
    return { ...components, retentionSpace, client: { ...client, onCommitted: observeCommit } };
  }

  #logger(process: SimulatedProcess): Logger {
    const log = (message: string, fields: LogFields = {}): void => {
      if (process.isAlive) this.#world.onLog(this, message, fields);
    };
    return { debug: () => undefined, info: log, warn: log, error: log };
  }

  #config(): NodeConfig {
    const { circumstances } = this.#world;
    const { strictReconfigCheck, preVote, snapshotCount, snapshotCatchUpEntries, savedIndexRecords } = circumstances;
    return {
      strictReconfigCheck,
      preVote,
      peerDialWindowMs: 300,
      snapshotCount,
      snapshotCatchUpEntries,
      savedIndexRecords,
      name: this.name,
      advertiseClientUrls: [`http://${this.name}:2379`],
      cluster: { selfName: this.name, token: "simulation", members: this.#initialCluster() },
      clusterState: this.#clusterState,
      compatibility: DEFAULT_COMPATIBILITY,
      hasFastKeepAlive: isGateOn(circumstances, "FastLeaseKeepAlive"),
      prefersRevocations: isGateOn(circumstances, "PriorityRequest"),
      hasFastElection: isGateOn(circumstances, "FastElection"),
      appliesBeforeSync: isGateOn(circumstances, "ApplyBeforeSync"),
      hasEarlyCommit: this.#world.random.below(100) < this.#world.circumstances.earlyCommitPercent,
      redirectsClients: isGateOn(circumstances, "ClientRedirect"),
      tickMs: TICK_MS,
      electionTicks: ELECTION_TICKS,
      logBytes: Infinity,
      logTrimBytes: circumstances.logTrimBytes,
      quotaBytes: -1,
      maxRequestBytes: 100_000,
      maxLearners: 1,
      compactionBatchLimit: 20,
      compactionPauseMs: 10,
      autoCompaction: undefined,
      hasLeaseCheckpoints: isGateOn(circumstances, "LeaseCheckpoint"),
      persistLeaseCheckpoints: isGateOn(circumstances, "LeaseCheckpoint"),
      corruptCheckMs: undefined,
      compactHashCheckMs: undefined,
      valueCacheBytes: 2000,
      rateWaitBytes: 100_000,
      heldEventBytes: 32 * 1024 * 1024,
      simpleTokenTtlMs: 300_000,
      ...this.#world.config,
    };
  }
}

/**
 * Checks whether a start failed with a bootstrap error other than "already been bootstrapped". That happens when a
 * joining member cannot get its identity from any peer. Such a member exits and is restarted.
 */
function isRetryableBootstrapError(error: unknown): boolean {
  return (
    error instanceof Error && error.name === "BootstrapError" && !error.message.includes("already been bootstrapped")
  );
}
