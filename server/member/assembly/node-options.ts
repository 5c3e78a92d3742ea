import type { Compatibility } from "../../lib/base/compatibility.ts";
import type { ClusterId, Revision } from "../../lib/base/ids.ts";
import type { LogComponents } from "../../consensus/driver/consensus.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Log, LogSettings, LogStart } from "../../lib/ports/log.ts";
import type { FlushLimits } from "../tasks/store/flush-limits.ts";
import type { PeerCalls } from "../../lib/ports/network.ts";
import type { AutoCompaction } from "../tasks/store/auto-compactor.ts";
import type { MemberIdentity } from "../data-dir/bootstrap/bootstrap.ts";
import type { NodeStats } from "../tasks/node-stats.ts";
import type { RecoverOptions } from "../data-dir/recovered.ts";
import type { KnownDamage } from "../../lib/ports/known-damage.ts";
import type { VersionMonitorOptions } from "../tasks/members/version-monitor.ts";

/** etcd's DefaultQuotaBytes, for a quota of 0. */
export const DEFAULT_QUOTA_BYTES = 2 * 1024 * 1024 * 1024;

/** The base timeout of a request. */
const REQUEST_TIMEOUT_MS = 5000;

/** Returns the time after which a request fails (etcd's ReqTimeout). */
export function requestTimeoutMs({ tickMs, electionTicks }: Pick<NodeConfig, "tickMs" | "electionTicks">): number {
  return REQUEST_TIMEOUT_MS + 2 * tickMs * electionTicks;
}

type ClusterSetting = "cluster" | "clusterState" | "forcesNewCluster";

/** A member's configuration. The names follow etcd's flags. */
export interface NodeConfig extends LogSettings, Pick<RecoverOptions, ClusterSetting> {
  readonly name: string;
  readonly advertiseClientUrls: readonly string[];
  /** The member defragments at startup if that frees at least this many bytes. Undefined disables this. */
  readonly bootstrapDefragBytes?: number | undefined;
  readonly compatibility: Compatibility;
  /** Whether the member keeps an older cluster at its version, although its mode is newer. */
  readonly keepsClusterVersion?: boolean | undefined;
  /** Whether the feature gate FastLeaseKeepAlive is enabled. */
  readonly hasFastKeepAlive: boolean;
  /**
   * Whether the feature gate PriorityRequest is enabled. It gives lease revocations priority when the member is
   * overloaded.
   */
  readonly prefersRevocations: boolean;
  readonly snapshotCount: number;
  readonly snapshotCatchUpEntries: number;
  /**
   * The limit on the size of the Raft entries in memory. It applies separately to the entries of `snapshotCount` and to
   * those of `snapshotCatchUpEntries`.
   */
  readonly logBytes: number;
  /** How much of the log that every member has stays in memory. The member trims the rest in steps of this size. */
  readonly logTrimBytes: number;
  /** The storage quota. 0 selects etcd's default of 2 GiB. A negative value disables the quota. */
  readonly quotaBytes: number;
  readonly maxRequestBytes: number;
  readonly maxLearners: number;
  readonly strictReconfigCheck: boolean;
  readonly compactionBatchLimit: number;
  readonly compactionPauseMs: number;
  readonly autoCompaction: AutoCompaction | undefined;
  readonly hasLeaseCheckpoints: boolean;
  readonly persistLeaseCheckpoints: boolean;
  /** How often the leader compares the full data of all members. Undefined disables the check. */
  readonly corruptCheckMs: number | undefined;
  /** How often the leader compares the hashes of finished compactions. Undefined disables the check. */
  readonly compactHashCheckMs: number | undefined;
  readonly valueCacheBytes: number;
  /** The memory for the key index and the leases. Undefined means no limit. */
  readonly dataMemoryBytes?: number | undefined;
  /** The memory for the changes of one entry. Undefined means no limit. */
  readonly pieceBytes?: number | undefined;
  /** The memory for the events of one revision. Undefined means no limit. */
  readonly revisionBytes?: number | undefined;
  readonly flushLimits?: FlushLimits;
  /** The memory for the requests that wait for a rate limit. */
  readonly rateWaitBytes: number;
  /** The memory for the events that one pass through the history holds back. */
  readonly heldEventBytes: number;
  /** The minimum number of records at which the key index is saved to the store. */
  readonly savedIndexRecords: number;
  /** How long a simple token is valid after its last use. */
  readonly simpleTokenTtlMs: number;
}

/** A member's dependencies on its environment, which is real or simulated. */
export interface NodeDependencies extends Omit<RecoverOptions, ClusterSetting | "machine" | "calls" | "onLoaded"> {
  /** Returns the free space on a folder's file system. */
  readonly freeBytes: (folder: string) => Promise<number>;
  /** A separate clock for work that is done on behalf of clients. Defaults to `clock`. */
  readonly clientClock?: Clock | undefined;
  /** The member's counters. If they are omitted, the member creates its own. */
  readonly stats?: NodeStats | undefined;
  /**
   * Creates the client for requests to other members. The cluster ID is undefined while this member does not know it
   * yet.
   */
  readonly createPeerCalls: (clusterId: ClusterId | undefined) => PeerCalls;
  /**
   * Awaited once the member's log is on disk, and before the member sends or receives any message. Use it to persist
   * anything that must be durable before peers learn of this member. If it rejects, the start fails and no peer has
   * seen the member.
   */
  readonly beforeParticipating?: ((member: MemberIdentity) => Promise<void>) | undefined;
  /** Starts consensus for the recovered member and connects it to its peers. */
  readonly openLog: (start: LogStart, components: LogComponents) => Log;
  /** Reports that long-lived buffers of this total size have become garbage. */
  readonly collectDropped?: ((bytes: number) => void) | undefined;
  /** If it is omitted, the member knows of no damage. */
  readonly knownDamage?: KnownDamage | undefined;
  /** Returns the last revision that every archive of this cluster has. Automatic compaction waits there. */
  readonly archivedRevision?: ((clusterId: ClusterId) => Revision | undefined) | undefined;
  readonly onVersion?: VersionMonitorOptions["onVersion"];
  /** Exits the process after a disk failure or a bug. It must not return to the caller. */
  readonly onFatal: (error: unknown) => void;
  /**
   * Called when this member was removed from the cluster. The process must exit. If the removal is known only from
   * peers' reports, `advice` describes what an administrator can do.
   */
  readonly onRemoved: (advice: string | undefined) => void;
}
