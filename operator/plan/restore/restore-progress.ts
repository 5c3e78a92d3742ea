import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdRestore, EtcdRestoreStatus } from "../../types/restore/etcd-restore.ts";
import type { FetchOutcome } from "./fetch-outcome.ts";
import type { JobOutcome, JobProblem } from "../backup/job-outcome.ts";
import type { ResolvedSource, RestoreSnapshot } from "./restore-source.ts";
import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { JobProgress } from "../../types/jobs/job-progress.ts";
import type { MemberSnapshot } from "../cluster/seeding/replacement.ts";

/** The observed state of an EtcdRestore, and the only input of `restoreStep`. */
export interface RestoreObservation {
  readonly nowMs: number;
  readonly restore: EtcdRestore;
  readonly source: ResolvedSource;
  /** The store of `status.snapshot`. */
  readonly store?: EtcdBackupStore | undefined;
  /** Why the members' image could not open the result. */
  readonly imageProblem?: JobProblem | undefined;
  /** The existing EtcdCluster with the name that the restore creates or restores into. */
  readonly cluster: EtcdCluster | undefined;
  /** The claims that an earlier cluster with that name left behind. */
  readonly retainedClaims: readonly string[];
  /** The names of the in-place restores that the cluster's claims record as completed. */
  readonly completedRestores: readonly string[];
  /** The ordinal whose volume a restore in place would write to first. */
  readonly seedOrdinal: number;
  /** The Job that verifies the snapshot before the cluster is stopped. */
  readonly verifyJob: JobOutcome;
  /** The progress of restoring the snapshot into the first member's volume. */
  readonly fetch: FetchOutcome;
  /** The backups of the data that a restore in place replaces. */
  readonly snapshots: readonly MemberSnapshot[];
}

type Phase = NonNullable<EtcdRestoreStatus["phase"]>;

/** The phase that an unfinished EtcdRestore has reached, with the reason and message for its status. */
export interface RestoreProgress extends JobProblem {
  readonly phase: Exclude<Phase, "Completed" | "Failed">;
  readonly progress?: JobProgress | undefined;
  readonly clusterUid?: string;
  readonly restoredRevision?: number;
  /** Set if the message quotes another object's status, which already says when the wait began. */
  readonly hasStartTime?: true;
}

/** The next action for an EtcdRestore. Every step is safe to repeat, even after a crash at any point. */
export type RestoreStep =
  | { readonly kind: "None" }
  /** Write the first status of a new restore. */
  | { readonly kind: "Start" }
  | ({ readonly kind: "Wait" } & RestoreProgress)
  /** Record the snapshot in the status, because its EtcdBackup may be deleted later. */
  | { readonly kind: "RecordTarget"; readonly snapshot: RestoreSnapshot; readonly found?: string }
  /**
   * `Search` creates the Job that finds a cluster's newest backup. `SearchAgain` deletes it, so that a new one is
   * created.
   */
  | { readonly kind: "Search" | "SearchAgain" }
  /** Create the Job that verifies the snapshot by reading all of it. */
  | { readonly kind: "Check"; readonly snapshot: RestoreSnapshot }
  /** Delete that Job, so that a new one is created. */
  | { readonly kind: "CheckAgain" }
  | { readonly kind: "CreateCluster"; readonly snapshot: RestoreSnapshot }
  | {
      readonly kind: "Complete";
      readonly clusterUid: string;
      readonly restoredRevision?: number;
      readonly note?: string;
      readonly replacedData?: EtcdRestoreStatus["replacedData"];
    }
  /** Do nothing, because a restore with this name has already completed on this data. */
  | { readonly kind: "Skip" }
  | ({ readonly kind: "Fail" } & JobProblem);

/** Returns the next step toward resolving the restore's snapshot. */
export function sourceStep({ source }: RestoreObservation): RestoreStep {
  switch (source.kind) {
    case "Wait":
      return { ...source, kind: "Wait", phase: "Validating" };
    case "Fail":
      return { kind: "Fail", reason: source.reason, message: source.message };
    case "Search":
    case "SearchAgain":
      return source;
    case "Resolved":
      return { ...source, kind: "RecordTarget" };
  }
}
