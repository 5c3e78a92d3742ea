import type { HexId } from "./hex-id.ts";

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
  readonly revision: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
  /** Clients without TLS at a port that takes both; earlier releases do not say. */
  readonly plainConnections?: number;
  /** Alarms and the lack of a leader, in the member's words; why the health check failed comes last. */
  readonly errors: readonly string[];
}
