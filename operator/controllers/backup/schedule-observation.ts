import { keyOf, keyText } from "../../kube/object-key.ts";
import { scheduleCursorMs } from "../../plan/backup/backup-schedule.ts";
import { finishedBackup, backupOutcome, backupStanding } from "../../plan/backup/finished-backup.ts";
import type { ScheduleTimes, ObservedSchedule } from "../../plan/backup/observed-schedule.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { EtcdRestore } from "../../types/restore/etcd-restore.ts";
import { ANNOTATIONS, LABELS, rehearsalJobName } from "../../types/names.ts";
import { BY_BACKUP, BY_CLUSTER_REF, BY_SCHEDULE, BY_STORE } from "./backup-indexes.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { ownObject } from "../own-object.ts";
import type { StoredJob } from "./backup-job-outcome.ts";
import { scheduleTimes } from "./schedule-times.ts";

/** Observes an EtcdBackupSchedule from the informer caches: its due times and the backups that it has created. */
export function observeSchedule(dependencies: ControllerDependencies, schedule: EtcdBackupSchedule): ObservedSchedule {
  const { informers, clock } = dependencies;
  const nowMs = clock.unixMs();
  // Ignore the backups of other clusters, which date from before the schedule's `clusterRef` was changed.
  const backups = informers.backups
    .byIndex(BY_SCHEDULE, keyOf(schedule))
    .filter(({ spec }) => spec.clusterRef.name === schedule.spec.clusterRef.name)
    .toSorted(byName);
  const { spec, status } = schedule;
  const isImmediate =
    spec.immediate && status?.nextScheduleTime === undefined && status?.lastScheduleTime === undefined;
  const backupInRehearsal = findRehearsalJob(dependencies, schedule)?.metadata.annotations?.[ANNOTATIONS.rehearsalOf];
  const rehearsedBackupNames = [backupInRehearsal, status?.lastRehearsal?.backup];
  const storesInUse = storesUsedByRebuilds(dependencies, schedule);
  const snapshotKeysInUse = snapshotsInUse(dependencies, backups);
  const cluster = informers.clusters.get(keyText({ ...schedule.metadata, name: spec.clusterRef.name }));
  const standingOf = backupStanding(schedule, cluster, backups);
  return {
    nowMs,
    schedule,
    times: spec.suspend ? undefined : computeTimes(schedule, isImmediate, nowMs),
    isImmediate,
    timesWithBackupMs: backups.flatMap(scheduledForMs),
    active: activeNames(backups),
    finishedBackups: backups.flatMap((backup) => {
      const isRead = storesInUse.has(backup.spec.storeRef.name) || isInUse(dependencies, backup, snapshotKeysInUse);
      const finished = finishedBackup(backup, isRead);
      const isRehearsed = rehearsedBackupNames.includes(backup.metadata.name);
      return finished ? [{ ...finished, ...standingOf(backup), ...(isRehearsed && { isRehearsed }) }] : [];
    }),
    backups,
    obstacle: findObstacle(dependencies, schedule),
  };
}

/**
 * Adds the work that a reconcile has started to its observation, so that the status shows that work. `created` holds
 * the new backups. `backupInRehearsal` names the backup for which a rehearsal (a test restore) was started.
 */
export function withStartedWork(
  observed: ObservedSchedule,
  created: readonly EtcdBackup[],
  backupInRehearsal: string | undefined,
): ObservedSchedule {
  const { schedule } = observed;
  // If a backup's name was already taken, `created` holds the existing backup. That backup may already be in the
  // observation, or may belong to another schedule or cluster.
  const added = created.filter(
    ({ metadata, spec }) =>
      metadata.labels?.[LABELS.schedule] === schedule.metadata.name &&
      spec.clusterRef.name === schedule.spec.clusterRef.name &&
      !observed.backups.some((known) => known.metadata.name === metadata.name),
  );
  const backups = [...observed.backups, ...added].toSorted(byName);
  const allFinished = [...observed.finishedBackups, ...added.flatMap((backup) => finishedBackup(backup, false) ?? [])];
  return {
    ...observed,
    timesWithBackupMs: backups.flatMap(scheduledForMs),
    active: activeNames(backups),
    finishedBackups: allFinished.map((finished) =>
      finished.name === backupInRehearsal ? { ...finished, isRehearsed: true } : finished,
    ),
    backups,
  };
}

/** Returns the Job of a schedule's rehearsal, if there is one. */
export function findRehearsalJob(
  { informers }: ControllerDependencies,
  schedule: EtcdBackupSchedule,
): StoredJob | undefined {
  const { name, namespace } = schedule.metadata;
  return ownObject(schedule, informers.jobs.get(keyText({ namespace, name: rehearsalJobName(name) })));
}

function computeTimes(
  { metadata, spec, status }: EtcdBackupSchedule,
  isImmediate: boolean,
  nowMs: number,
): ScheduleTimes {
  const createdMs = Date.parse(metadata.creationTimestamp ?? "");
  const statusWritten =
    status === undefined ? "Never" : status.observedGeneration === metadata.generation ? "Current" : "Before";
  const nextMs = status?.nextScheduleTime === undefined ? undefined : Date.parse(status.nextScheduleTime);
  const times = scheduleTimes(spec, scheduleCursorMs({ nowMs, createdMs, statusWritten, nextMs }), nowMs);
  if (times.kind === "Invalid" || !isImmediate) return times;
  // The immediate backup is named after the schedule's creation time, so every reconcile computes the same name.
  return { ...times, dueMs: [createdMs, ...times.dueMs] };
}

function byName(a: EtcdBackup, b: EtcdBackup): number {
  return a.metadata.name < b.metadata.name ? -1 : 1;
}

function activeNames(backups: readonly EtcdBackup[]): readonly string[] {
  return backups
    .filter((backup) => backup.metadata.deletionTimestamp === undefined && backupOutcome(backup) === undefined)
    .map(({ metadata }) => metadata.name);
}

function scheduledForMs({ metadata }: EtcdBackup): readonly number[] {
  const text = metadata.annotations?.[ANNOTATIONS.scheduledFor];
  const time = Date.parse(text ?? "");
  return Number.isNaN(time) ? [] : [time];
}

/**
 * Returns the names of the stores in which a backup is being rebuilt from the archive of changes (`spec.fromArchive`).
 * A rebuild may start from any backup of its cluster in that store.
 */
function storesUsedByRebuilds(
  { informers }: ControllerDependencies,
  { metadata, spec }: EtcdBackupSchedule,
): ReadonlySet<string> {
  const cluster = keyText({ namespace: metadata.namespace, name: spec.clusterRef.name });
  const backups = informers.backups.byIndex(BY_CLUSTER_REF, cluster);
  const rebuilds = backups.filter((backup) => backup.spec.fromArchive && !backupOutcome(backup));
  return new Set(rebuilds.map((backup) => backup.spec.storeRef.name));
}

/** The keys of the snapshots that unfinished restores read, by the key of their store. */
type SnapshotsInUse = ReadonlyMap<string, ReadonlySet<string>>;

function snapshotsInUse({ informers }: ControllerDependencies, backups: readonly EtcdBackup[]): SnapshotsInUse {
  const keysIn = (store: string): readonly string[] =>
    informers.restores
      .byIndex(BY_STORE, store)
      .filter(isUnfinished)
      .flatMap(({ status }) => status?.snapshot?.key ?? []);
  const stores = new Set(backups.map(storeKey));
  return new Map([...stores].map((store) => [store, new Set(keysIn(store))]));
}

/** Checks whether an unfinished restore reads this backup. */
function isInUse(
  { informers }: ControllerDependencies,
  backup: EtcdBackup,
  snapshotKeysInUse: SnapshotsInUse,
): boolean {
  const key = backup.status?.key;
  if (key !== undefined && snapshotKeysInUse.get(storeKey(backup))?.has(key) === true) return true;
  return informers.restores.byIndex(BY_BACKUP, keyOf(backup)).some(isUnfinished);
}

function storeKey({ metadata, spec }: EtcdBackup): string {
  return keyText({ namespace: metadata.namespace, name: spec.storeRef.name });
}

function isUnfinished({ status }: EtcdRestore): boolean {
  return status?.phase !== "Completed" && status?.phase !== "Failed";
}

function findObstacle(
  { informers }: ControllerDependencies,
  { metadata: { namespace }, spec }: EtcdBackupSchedule,
): ObservedSchedule["obstacle"] {
  const { clusterRef, storeRef } = spec;
  const cluster = informers.clusters.get(keyText({ namespace, name: clusterRef.name }));
  if (!spec.external && (!cluster || cluster.metadata.deletionTimestamp !== undefined)) {
    const message = `EtcdCluster ${clusterRef.name} does not exist in namespace ${namespace}`;
    return { reason: "ClusterNotFound", message };
  }
  if (informers.stores.get(keyText({ namespace, name: storeRef.name }))) return undefined;
  return {
    reason: "StoreNotFound",
    message: `EtcdBackupStore ${storeRef.name} does not exist in namespace ${namespace}`,
  };
}
