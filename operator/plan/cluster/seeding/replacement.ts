import type { SnapshotVerdict } from "../../../types/backup/snapshot-verdict.ts";
import type { HexId } from "../../../types/hex-id.ts";
import type { ReplacementRecord } from "../../../types/cluster/seeding-schema.ts";

/** A restore in place, a recovery or a failover that has begun: its record, and what is observed of it. */
export type Replacement = ReplacementRecord & {
  /** Whether the request has ended: its EtcdRestore failed or was deleted, or its recovery no longer applies. */
  readonly isAbandoned: boolean;
  readonly snapshots: readonly MemberSnapshot[];
};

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

/** The cluster's EtcdBackups of replaced data and of single volumes. */
export interface SavedData {
  /** The whole snapshot with the highest revision, if it has replaced data. A restore takes that one only by name. */
  readonly replaced?: Pick<MemberSnapshot, "name" | "revision">;
  /** The last backup of each volume that has one. */
  readonly volumes: readonly Pick<MemberSnapshot, "name" | "ordinal" | "state" | "revision">[];
}
