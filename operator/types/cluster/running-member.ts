import type { HexId } from "../hex-id.ts";

/** What a member says of itself that answers: one of a cluster, not necessarily a current one, nor of the one in question. */
export interface RunningMember {
  readonly kind: "Running";
  readonly memberId: HexId;
  readonly clusterId: HexId;
  readonly isLearner: boolean;
  /** A number that grows while a learner catches up. */
  readonly progress?: number;
  readonly isLeader: boolean;
  /** A voter answers a linearizable read; a learner, which may not, knows a leader. */
  readonly healthy: boolean;
  /** Kvorum's release; empty if the member does not say, as etcd's own does not. */
  readonly version: string;
  /** Level of etcd's API. */
  readonly etcdVersion: string;
  /** The release of etcd that its data need; a new member has none yet. */
  readonly storageVersion?: string;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  /** Absent if the member does not report it. */
  readonly dbSizeQuota?: number;
  /** Absent if the member's release does not report it. */
  readonly space?: MemberSpace;
  readonly revision: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
  /** Clients without TLS at a port that takes both; earlier releases do not say. */
  readonly plainConnections?: number;
  /** Alarms and the lack of a leader, in the member's words; why the health check failed comes last. */
  readonly errors: readonly string[];
}

/** What a member reports for automatic maintenance, beyond etcd's Status response. */
export interface MemberSpace {
  readonly keys: number;
  /** The older revisions and deletions that a compaction would remove. */
  readonly oldRevisions: number;
  readonly indexBytes: number;
  readonly indexLimitBytes: number;
  /** Whether the key index has raised NOSPACE, or would raise it at the next write. */
  readonly isMemoryFull: boolean;
  readonly isDefragmenting: boolean;
  /** Whether the last defragmentation failed, less than ten minutes ago. */
  readonly hasDefragmentationFailed: boolean;
  /** Absent if the member's release does not report it. */
  readonly volumeFreeBytes?: number;
}
