import type { Compatibility } from "../base/compatibility.ts";
import type { ClusterId } from "../base/ids.ts";
import type { Random } from "../base/prng.ts";
import type { Store } from "../backend/store.ts";
import type { LogStats } from "../consensus/log-stats.ts";
import type { Clock } from "../ports/clock.ts";
import type { Disk, DiskLock } from "../ports/disk.ts";
import type { Log, LogClient, LogStart } from "../ports/log.ts";
import type { FlushLimits } from "../replica/store/flush-limits.ts";
import type { Logger } from "../ports/logger.ts";
import type { PeerCalls } from "../ports/network.ts";
import type { AutoCompaction } from "../replica/store/auto-compactor.ts";
import type { FindEarlyPeers, InitialCluster, MemberIdentity } from "../data-dir/bootstrap/bootstrap.ts";
import type { DataFolder } from "../data-dir/data-folder.ts";
import type { NodeStats } from "../replica/node-stats.ts";
import type { SameUrls } from "../data-dir/bootstrap/same-urls.ts";
import type { Recovered } from "../data-dir/recovered.ts";
import type { BacklogSpace } from "../consensus/log-backlog.ts";

/** etcd's DefaultQuotaBytes, for a quota of 0. */
export const DEFAULT_QUOTA_BYTES = 2 * 1024 * 1024 * 1024;

/** What a member is run with; names follow etcd's flags. */
export interface NodeConfig {
  readonly name: string;
  readonly advertiseClientUrls: readonly string[];
  readonly cluster: InitialCluster;
  readonly clusterState: "new" | "existing";
  /** Make a cluster of one out of what the data dir holds. */
  readonly forcesNewCluster?: boolean | undefined;
  /** Defragment at the start if that frees at least so much; undefined: never. */
  readonly bootstrapDefragBytes?: number | undefined;
  readonly compatibility: Compatibility;
  /** The feature gates FastLeaseKeepAlive and PriorityRequest. */
  readonly hasFastKeepAlive: boolean;
  readonly prefersRevocations: boolean;
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly preVote: boolean;
  /** How long after a start each running member that misses this one has called. */
  readonly callersMs: number;
  readonly snapshotCount: number;
  readonly snapshotCatchUpEntries: number;
  /** Neither of the two counts holds more than so many bytes of entries in memory. */
  readonly logBytes: number;
  /** 0: etcd's default of 2 GiB; negative: off. */
  readonly quotaBytes: number;
  readonly maxRequestBytes: number;
  readonly maxLearners: number;
  readonly strictReconfigCheck: boolean;
  readonly compactionBatchLimit: number;
  readonly compactionPauseMs: number;
  readonly autoCompaction: AutoCompaction | undefined;
  readonly hasLeaseCheckpoints: boolean;
  readonly persistLeaseCheckpoints: boolean;
  /** How often the leader compares the whole data of all members; undefined: never. */
  readonly corruptCheckMs: number | undefined;
  /** How often the leader compares the hashes of finished compactions; undefined: never. */
  readonly compactHashCheckMs: number | undefined;
  readonly valueCacheBytes: number;
  /** The memory for the key index, the leases, the value cache and deletions; undefined means no limit. */
  readonly dataMemoryBytes?: number | undefined;
  readonly flushLimits?: FlushLimits;
  /** The memory that large responses may use together until they are sent. */
  readonly responseBudgetBytes: number;
  /** The memory that one response may use. */
  readonly maxResponseBytes: number;
  /** Records after which the index of keys is saved in the store at the earliest. */
  readonly savedIndexRecords: number;
  /** How long a simple token is valid after its last use. */
  readonly simpleTokenTtlMs: number;
}

/** The world that a member lives in, real or simulated. */
export interface NodeDependencies {
  readonly disk: Disk;
  readonly folder: DataFolder;
  /** Bytes after which the log begins a new file; etcd's unless it is given. */
  readonly walSegmentBytes?: number | undefined;
  readonly lock: (folder: string) => Promise<DiskLock>;
  readonly openStore: (folder: string) => Promise<Store>;
  readonly clock: Clock;
  /** The same for what is done on behalf of one client, where that is told apart. */
  readonly clientClock?: Clock | undefined;
  readonly random: Random;
  readonly logger: Logger;
  /** What the member counts with; one of its own if it is not given. */
  readonly stats?: NodeStats | undefined;
  /** Questions to other members: as one of this cluster, or as nobody yet. */
  readonly createPeerCalls: (clusterId: ClusterId | undefined) => PeerCalls;
  /** Compares the peer URLs of a member that joins; letter for letter if it is not given. */
  readonly sameUrls?: SameUrls | undefined;
  readonly earlyPeers?: FindEarlyPeers | undefined;
  /**
   * Awaited once the member's log is on disk and before it says or hears anything: what has to be durable before others
   * can know of this member. If it rejects, the start has failed and nobody has heard of it.
   */
  readonly beforeParticipating?: ((member: MemberIdentity) => Promise<void>) | undefined;
  /** Starts consensus for the recovered member and connects it to its peers. */
  readonly openLog: (start: LogStart, components: LogComponents) => Log;
  /** A failed disk or a bug: ends the process. Must not return to the caller's turn. */
  readonly onFatal: (error: unknown) => void;
  /** This member was removed from the cluster: the process has to end. `advice`: what a person can do if only others say so. */
  readonly onRemoved: (advice: string | undefined) => void;
}

/** What a log has besides its start. */
export interface LogComponents {
  readonly wal: Recovered["wal"];
  readonly backlogSpace: BacklogSpace;
  readonly stats: LogStats;
  readonly client: LogClient;
}
