import { deleteObject } from "../../kube/delete-object.ts";
import { jobKind } from "../../kube/kinds.ts";
import { keyText } from "../../kube/object-key.ts";
import { isWindowImminent, type ObservedArchiver } from "../../plan/backup/archive-status.ts";
import { strandedOn, type JobProblem } from "../../plan/backup/job-outcome.ts";
import type { ObservedSchedule } from "../../plan/backup/observed-schedule.ts";
import {
  backupToRehearse,
  dueReport,
  isRehearsalDue,
  jobReport,
  pendingReport,
  type RehearsalReport,
} from "../../plan/backup/rehearsal.ts";
import { rehearsalBytes, rehearsalJob, type RehearsalInputs } from "../../resources/backup/rehearsal-job.ts";
import type { ArchiveStatus } from "../../types/backup/archive-schema.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import { ETCD_CLUSTER_SPEC } from "../../types/cluster/etcd-cluster-spec.ts";
import { ANNOTATIONS, ARCHIVE_CONTAINER, LABELS } from "../../types/names.ts";
import { withDefaults } from "../../types/schema/schema-defaults.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { jobPlatform } from "../limit-rules.ts";
import { imageProblem } from "../image-format.ts";
import { createJob } from "../create-job.ts";
import { BY_CLUSTER } from "../informers.ts";
import { observeJob } from "../observe-job.ts";
import { ownObject } from "../own-object.ts";
import { isRefusal } from "../step-refusal.ts";
import { findBackupStore } from "./backup-observation.ts";
import { findRehearsalJob } from "./schedule-observation.ts";
import { scheduleTimes } from "./schedule-times.ts";
import { NoConsentError } from "../store/require-consent.ts";
import { rehearsalSpace, spaceProblem } from "../../plan/backup/job-space.ts";
import { snapshotJob } from "../../resources/jobs/snapshot-job.ts";

/** How often a rehearsal's Job is polled. Changes to the Job do not queue its schedule. */
const JOB_POLL_MS = 3000;
/** The retry interval while a problem keeps a due rehearsal from starting. */
const OBSTACLE_POLL_MS = 30_000;

/**
 * The result of reconciling a rehearsal (a test restore of a backup): the report for the schedule's status, and the
 * delay before the next reconcile.
 */
export interface RehearsalResult {
  readonly report?: RehearsalReport;
  readonly requeueAfterMs: number;
  /** The name of the backup whose rehearsal this reconcile has started. */
  readonly startedBackupName?: string | undefined;
}

/**
 * Starts a schedule's rehearsal when it is due, and reports its result. A rehearsal restores a backup in a throwaway
 * Job, to prove that the backup is usable. The Job is deleted once the status records its result.
 */
export async function reconcileRehearsal(
  dependencies: ControllerDependencies,
  observed: ObservedSchedule,
  archiver: ObservedArchiver | undefined,
): Promise<RehearsalResult> {
  const { schedule, nowMs } = observed;
  const { metadata, spec, status } = schedule;
  const job = findRehearsalJob(dependencies, schedule);
  const isObsolete = !spec.rehearsal || job?.metadata.uid === status?.rehearsal?.jobUID;
  // A rehearsal writes only inside its pod, so the next Job need not wait for that pod to stop.
  const deleteJob = async (): Promise<void> => job && deleteObject(dependencies.client, jobKind, job, "same-object");
  if (isObsolete && job?.metadata.deletionTimestamp === undefined) await deleteJob();
  if (!spec.rehearsal) return { requeueAfterMs: Infinity };

  const times = scheduleTimes({ ...spec.rehearsal, timeZone: spec.timeZone }, nowMs, nowMs, "spec.rehearsal.schedule");
  if (times.kind === "Invalid") {
    const message = times.problem;
    return { report: pendingReport(schedule, nowMs, { reason: "InvalidSchedule", message }), requeueAfterMs: Infinity };
  }
  const { nextMs } = times;
  if (job && !isObsolete) {
    const pods = dependencies.informers.pods.byIndex(
      BY_CLUSTER,
      keyText({ ...metadata, name: job.metadata.labels?.[LABELS.cluster] ?? "" }),
    );
    const { uid, annotations, creationTimestamp = "" } = job.metadata;
    const backup = annotations?.[ANNOTATIONS.rehearsalOf] ?? "";
    const observedJob = {
      uid,
      backup,
      hasArchive: job.spec?.template.spec?.initContainers?.some(({ name }) => name === ARCHIVE_CONTAINER) === true,
      createdMs: Date.parse(creationTimestamp),
      outcome: await observeJob(dependencies, job, pods),
    };
    const isStranded = strandedOn(observedJob.outcome) !== undefined;
    if (isStranded) await deleteJob();
    const report = isStranded ? dueReport(schedule, nowMs) : jobReport(observed, observedJob, nextMs);
    return { report, requeueAfterMs: JOB_POLL_MS };
  }
  if (spec.suspend)
    return {
      report: pendingReport(schedule, nextMs, status?.rehearsal?.jobUID ? undefined : SUSPENDED),
      requeueAfterMs: Infinity,
    };
  if (job || (archiver && isWindowImminent(observed, archiver)))
    return { report: pendingReport(schedule, nextMs), requeueAfterMs: JOB_POLL_MS };
  if (!isRehearsalDue(observed)) {
    const report = pendingReport(schedule, nextMs);
    return { report, requeueAfterMs: Math.max(JOB_POLL_MS, Date.parse(report.rehearsal.nextTime ?? "") - nowMs) };
  }
  const problem = await startRehearsal(
    dependencies,
    observed,
    archiver && "state" in archiver ? archiver.state.archive : undefined,
  );
  const report = pendingReport(schedule, nextMs, problem);
  if (problem) return { report, requeueAfterMs: OBSTACLE_POLL_MS };
  return { report, requeueAfterMs: JOB_POLL_MS, startedBackupName: backupToRehearse(observed)?.metadata.name };
}

const SUSPENDED: JobProblem = { reason: "Suspended", message: "spec.suspend is true" };

/** Creates the rehearsal's Job. Returns the problem if the Job cannot be created. */
async function startRehearsal(
  dependencies: ControllerDependencies,
  observed: ObservedSchedule,
  archiveStatus: ArchiveStatus | undefined,
): Promise<JobProblem | undefined> {
  const { schedule, obstacle } = observed;
  const backup = backupToRehearse(observed);
  const cluster = rehearsedCluster(dependencies, schedule);
  if (obstacle || !cluster) return obstacle;
  if (!backup) return { reason: "NoBackup", message: "the schedule has no completed backup yet" };
  const store = findBackupStore(dependencies, backup);
  if (!store)
    return {
      reason: "StoreNotFound",
      message: `EtcdBackupStore ${backup.spec.storeRef.name} of ${backup.metadata.name} does not exist`,
    };
  const { clusterID: clusterId, revision } =
    (store.metadata.name === schedule.spec.storeRef.name && archiveStatus) || {};
  const archive = clusterId !== undefined && revision !== undefined ? { clusterId, revision } : undefined;
  const inputs = { schedule, cluster, store, backup, archive };
  const space = rehearsalSpace(store, backup, rehearsalBytes(inputs));
  const problem = imageProblem(dependencies, cluster, store) ?? spaceProblem(store, space);
  if (problem) return problem;
  const desired = snapshotJob(
    rehearsalJob(inputs, jobPlatform(dependencies, schedule.metadata.namespace)),
    store,
    space,
  );
  try {
    const subject = { store, cluster: cluster.spec };
    if (await createJob(dependencies, desired, subject, (job) => ownObject(schedule, job) !== undefined))
      return undefined;
    return {
      reason: "ForeignObject",
      message: `a Job ${desired.metadata.name} exists that does not belong to this schedule: delete it`,
    };
  } catch (error) {
    if (error instanceof NoConsentError) return error.problem;
    if (!isRefusal(error)) throw error;
    return { reason: "ObjectRefused", message: error.message };
  }
}

/**
 * Returns the cluster whose image and resources the rehearsal's member uses. A backup of an external etcd is rehearsed
 * with the defaults.
 */
function rehearsedCluster(
  { informers }: ControllerDependencies,
  { metadata, spec }: EtcdBackupSchedule,
): RehearsalInputs["cluster"] | undefined {
  const { name } = spec.clusterRef;
  if (spec.external) return { metadata: { ...metadata, name }, spec: withDefaults(ETCD_CLUSTER_SPEC, {}) };
  return informers.clusters.get(keyText({ namespace: metadata.namespace, name }));
}
