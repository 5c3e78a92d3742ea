import type { ArchiveStatus } from "../../types/backup/archive-schema.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdRestore, EtcdRestoreStatus } from "../../types/restore/etcd-restore.ts";
import type { FetchOutcome } from "./fetch-outcome.ts";
import type { JobOutcome, JobProblem } from "../backup/job-outcome.ts";
import type { ResolvedSource, RestoreSnapshot } from "./restore-source.ts";

/** The observed state of an EtcdRestore, and the only input of `restoreStep`. */
export interface RestoreObservation {
  readonly nowMs: number;
  readonly restore: EtcdRestore;
  readonly source: ResolvedSource;
  /** The EtcdCluster of the name that the restore is to make, or to give other data. */
  readonly cluster: EtcdCluster | undefined;
  /** Claims that an earlier cluster of that name has left. */
  readonly retainedClaims: readonly string[];
  /** Names of the in-place restores that have completed on the claims of that name. */
  readonly recorded: readonly string[];
  /** The Job that reads the snapshot before a cluster is stopped for it. */
  readonly check: JobOutcome;
  readonly fetch: FetchOutcome;
  /** What the cluster's schedules report of their archives. */
  readonly archives: readonly ArchiveStatus[];
}

type Phase = NonNullable<EtcdRestoreStatus["phase"]>;

/** The phase that an unfinished EtcdRestore has reached, with the reason and message for its status. */
export interface RestoreProgress extends JobProblem {
  readonly phase: Exclude<Phase, "Completed" | "Failed">;
  readonly clusterUid?: string;
  readonly restoredRevision?: number;
}

/** What comes next for a restore. Every one may be repeated, also after a crash at any line. */
export type RestoreStep =
  | { readonly kind: "None" }
  /** It is seen for the first time. */
  | { readonly kind: "Start" }
  | ({ readonly kind: "Wait" } & RestoreProgress)
  /** Write down which snapshot it is: the backup may be gone later. */
  | { readonly kind: "RecordTarget"; readonly snapshot: RestoreSnapshot; readonly found?: string }
  /** Make the Job that looks for a cluster's newest backup; or delete it, so that another one is made. */
  | { readonly kind: "Search" | "SearchAgain" }
  /** Make the Job that reads the snapshot to its end. */
  | { readonly kind: "Check"; readonly snapshot: RestoreSnapshot }
  | { readonly kind: "CreateCluster"; readonly snapshot: RestoreSnapshot }
  | {
      readonly kind: "Complete";
      readonly clusterUid: string;
      readonly restoredRevision?: number;
      readonly note?: string;
    }
  /** A restore of this name has completed on the data before. */
  | { readonly kind: "Skip" }
  | ({ readonly kind: "Fail" } & JobProblem);

/** What it takes to know the snapshot of a restore. */
export function sourceStep({ source }: RestoreObservation): RestoreStep {
  switch (source.kind) {
    case "Wait":
      return { kind: "Wait", phase: "Validating", reason: source.reason, message: source.message };
    case "Fail":
      return { kind: "Fail", reason: source.reason, message: source.message };
    case "Search":
    case "SearchAgain":
      return source;
    case "Resolved":
      return { ...source, kind: "RecordTarget" };
  }
}
