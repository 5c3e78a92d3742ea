import type { SnapshotVerdict } from "../../../types/backup/snapshot-verdict.ts";
import type { HexId } from "../../../types/hex-id.ts";
import type { SeedingStatus } from "../../../types/cluster/seeding-schema.ts";

/** An in-place restore, a recovery or a failover that has begun. It replaces the cluster's data and keeps its name. */
export interface Replacement {
  readonly cause: Exclude<SeedingStatus["cause"], "Create">;
  /** Whether the request has ended: its EtcdRestore failed or was deleted, or its recovery no longer applies. */
  readonly isAbandoned: boolean;
  /** The cluster that a rollback resumes. There is none if an earlier replacement has overwritten its data. */
  readonly formerClusterId?: HexId;
  /** The ordinal of the seed, once it is chosen. */
  readonly ordinal?: number;
  /** The ordinals whose volumes need a snapshot before their data is replaced. */
  readonly volumes: readonly number[];
  readonly snapshots: readonly MemberSnapshot[];
  /** Set if the seed starts on its own data. */
  readonly promotion?: Promotion;
}

/** The volumes that a failover in place keeps. */
export interface Promotion {
  /** The member that becomes the seed. */
  readonly ordinal: number;
  /** The member whose volume stays until a second member has the data. */
  readonly keptOrdinal?: number;
  /** The ordinals whose volumes have no write that the seed lacks. */
  readonly compared: readonly number[];
}

/** An EtcdRestore that is waiting for the cluster to begin the restore in place. */
export interface RestoreRequest {
  /** Whether it restores the snapshot of a member that had no quorum. It must not begin if the quorum returns. */
  readonly isFromSurvivor?: boolean;
  readonly discardsData?: boolean;
  readonly snapshots: readonly MemberSnapshot[];
}

/** A request to rebuild the cluster from one member. */
export interface Recovery {
  /** The name of that member's pod. Without it, the newest data wins. */
  readonly member?: string;
  /** The pods whose data a person gives up, separated by commas. */
  readonly insteadOf?: string;
  /** Whether the request refers to the current outage. */
  readonly isCurrent: boolean;
  /** Whether the request names no backup store, so that the member is promoted on its volume. */
  readonly isInPlace?: boolean;
  /** Why the members' image could not open the result, with the remedy. */
  readonly imageProblem?: string;
  readonly snapshots: readonly MemberSnapshot[];
}

/** An EtcdBackup of data that is to be replaced, from a running member or from its volume. */
export interface MemberSnapshot {
  readonly name: string;
  readonly ordinal: number;
  readonly fromVolume: boolean;
  readonly state: SnapshotVerdict;
  readonly clusterId?: HexId;
  /** The revision, and the term and index of the last log entry. All are 0 until the snapshot is stored. */
  readonly revision: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
  /** Whether the status names this backup as the one to restore. */
  readonly isSource?: boolean;
  readonly message: string;
}
