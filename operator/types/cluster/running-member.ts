import type { HexId } from "../hex-id.ts";
import type { FaultReport } from "./fault-report.ts";
import type { ProgressReport } from "./member-progress.ts";
import type { SiteRole } from "../cluster-spec/partner-schema.ts";

/**
 * The state that a responding member reports. The member may have been removed from its cluster, or may belong to a
 * different cluster than the expected one.
 */
export interface RunningMember extends FaultReport, ProgressReport {
  readonly kind: "Running";
  readonly memberId: HexId;
  readonly clusterId: HexId;
  readonly isLearner: boolean;
  readonly isLeader: boolean;
  /**
   * For a voter, whether it serves a linearizable read. A learner cannot serve one, and is healthy if it has a leader.
   * An impaired member is never healthy.
   */
  readonly healthy: boolean;
  /** The Kvorum version. Empty if the member does not report one, as is the case for etcd itself. */
  readonly version: string;
  /** The etcd API version. */
  readonly etcdVersion: string;
  /** The etcd version that the member's data requires. A new member has none yet. */
  readonly storageVersion?: string;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  /** Absent if the member does not report it. */
  readonly dbSizeQuota?: number;
  readonly space?: MemberSpace;
  /** The format of the data directory. */
  readonly dataFormat?: number;
  readonly policy?: PolicyReport;
  readonly site?: SiteReport;
  /** Present until the operator has admitted the clients to the member's restored data. */
  readonly holdsClients?: true;
  /** Present if the member refuses clients for as long as its pod lasts. */
  readonly holdsUntilJump?: true;
  readonly revision: number;
  readonly raftTerm: number;
  /** The commit index. */
  readonly raftIndex: number;
  readonly lastEntry?: LastEntry;
  /** The number of plaintext client connections on a port that accepts both TLS and plaintext. */
  readonly plainConnections?: number;
  /**
   * The errors that the member reports, such as alarms and the lack of a leader. If the health check failed, its error
   * comes last.
   */
  readonly errors: readonly string[];
}

/**
 * The last entry in a member's log. The entries beyond the member's commit index may be committed and acknowledged,
 * because any member, even the leader, can learn of a commit after the client does.
 */
export interface LastEntry {
  readonly index: number;
  readonly term: number;
}

/**
 * The statistics on disk and memory usage that a member reports for automatic maintenance, in addition to etcd's Status
 * response.
 */
export interface MemberSpace {
  readonly keys: number;
  /** The number of older revisions and deletions that a compaction would remove. */
  readonly oldRevisions: number;
  readonly indexBytes: number;
  readonly indexLimitBytes: number;
  /** Whether the size of the in-memory key index has raised the NOSPACE alarm, or would raise it at the next write. */
  readonly isMemoryFull: boolean;
  readonly isDefragmenting: boolean;
  /** Whether the last defragmentation failed, less than ten minutes ago. */
  readonly hasDefragmentationFailed: boolean;
  /** Absent if the member has not measured it. */
  readonly volumeFreeBytes?: number;
}

/** What a member reports about the primary or the standby that it belongs to. */
export interface SiteReport {
  /** As the member has applied it, which may be out of date. */
  readonly role: SiteRole;
  readonly switchovers: number;
  /** The common names that its peer port admits. */
  readonly peerNames: readonly string[];
  /** How it compacts as the leader: `off`, `periodic MILLISECONDS` or `revision COUNT`. */
  readonly autoCompaction: string;
  /** The IDs of the current and of the removed members, as it has applied them. */
  readonly members: readonly HexId[];
  readonly removed: readonly HexId[];
  /** It changes with every user, role and password. */
  readonly authRevision?: number;
  /** The hash of the last compaction. Members with the same data have the same hash for the same `range`. */
  readonly compactionHash?: { readonly range: string; readonly hash: number };
}

/** The states in which a waiting pod builds a new cluster beside its member's data, for a failover in place. */
export const PROMOTION_STATES = ["Running", "Prepared", "Failed"] as const;

/** How far a pod has got in a failover in place. */
export interface PromotionReport {
  readonly state: (typeof PROMOTION_STATES)[number];
  readonly error?: string;
  /** The revision at which the new cluster starts. */
  readonly revision?: number;
  /** How many of the revisions that the operator had seen the member lacks. */
  readonly lackedRevisions?: number;
}

/** The state of a member's policy file. It has no fields if the member runs without one. */
export interface PolicyReport {
  /** The SHA-256 of the file that is in force, in hexadecimal. */
  readonly checksum?: string;
  /** The reason why the member rejected the current file. */
  readonly error?: string;
  /** The sum of the byte quotas, including those of the tenants that currently have keys. */
  readonly committedBytes?: number;
  /** Whether the policy has quotas, although nothing compacts the history. */
  readonly lacksCompaction?: boolean;
}

/** The result of a waiting pod's call to a peer URL of the etcd that it is about to join. */
export interface PeerCheck {
  readonly url: string;
  readonly error?: string;
}
