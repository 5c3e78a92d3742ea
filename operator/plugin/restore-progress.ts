import { findCondition } from "../types/condition.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { jobProgressText } from "../types/jobs/job-progress.ts";
import type { EtcdRestore, EtcdRestoreStatus } from "../types/restore/etcd-restore.ts";
import { clusterObstacle, joinDetail } from "./cluster-stage.ts";
import { WAITING_FOR_OPERATOR, type Progress } from "./follow.ts";

type Phase = Exclude<EtcdRestoreStatus["phase"], "Completed" | "Failed" | undefined>;

/** The reasons of a restore's condition Complete while nothing holds it up. */
const NORMAL_REASONS: ReadonlySet<string> = new Set([
  "Validating",
  "SearchingBackup",
  "BackupNotComplete",
  "CheckingBackup",
  "SavingData",
  "Stopping",
  "Fetching",
  "Seeding",
  "Joining",
]);

/** Returns the progress of an EtcdRestore. `cluster` is its target, if that exists yet. */
export function restoreProgress(restore: EtcdRestore, cluster?: EtcdCluster): Progress {
  const { phase, message = "", restoredRevision, progress } = restore.status ?? {};
  if (phase === undefined) return WAITING_FOR_OPERATOR;
  if (phase === "Failed") return { state: "Failed", message: `the restore failed: ${message}` };
  if (phase === "Completed") {
    const from = restoredRevision === undefined ? "" : `, from revision ${String(restoredRevision)} on`;
    return { state: "Done", message: `${restore.spec.clusterName} is restored${from}` };
  }
  // Until then, the cluster's problems are those that the restore is to end.
  const target = phase === "Validating" ? undefined : cluster;
  const isRebuilding = findCondition(restore.status?.conditions, "Complete")?.reason === "BackupNotComplete";
  const stage = {
    phase: `${phase}: ${phaseText(restore, phase)}`,
    detail: progress ? jobProgressText(progress) : isRebuilding ? message : target && joinDetail(target),
    obstacle: restoreObstacle(restore) ?? (target && clusterObstacle(target)),
  };
  return { state: "Running", message: `${phase}: ${message}`, stage };
}

/** Describes what holds up an unfinished restore, if anything does. */
export function restoreObstacle({ status }: EtcdRestore): string | undefined {
  const complete = findCondition(status?.conditions, "Complete");
  return complete?.status === "False" && !NORMAL_REASONS.has(complete.reason) ? complete.message : undefined;
}

function phaseText({ spec: { clusterName, inPlace, replacedData } }: EtcdRestore, phase: Phase): string {
  const savesData = inPlace && replacedData?.discard !== true;
  return {
    Validating: `checking the backup${savesData ? ", and saving the current data" : ""}`,
    Fetching: `${inPlace ? "stopping" : "creating"} ${clusterName}, and writing the snapshot to a volume`,
    Seeding: "starting the first member",
    Joining: "adding the other members",
    Verifying: "comparing the data with the backup",
  }[phase];
}
