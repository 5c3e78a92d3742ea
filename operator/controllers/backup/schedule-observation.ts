import { keyOf, keyText } from "../../kube/object-key.ts";
import { lookFromMs } from "../../plan/backup/backup-schedule.ts";
import { endedBackup, outcomeOf } from "../../plan/backup/ended-backup.ts";
import type { ScheduleTimes, ObservedSchedule } from "../../plan/backup/observed-schedule.ts";
import type { EtcdBackupSchedule } from "../../types/etcd-backup-schedule.ts";
import type { EtcdBackup } from "../../types/etcd-backup.ts";
import { ANNOTATIONS, rehearsalJobName } from "../../types/names.ts";
import { BY_BACKUP, BY_CLUSTER_REF, BY_SCHEDULE, BY_STORE } from "./backup-indexes.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { ownObject } from "../own-object.ts";
import type { StoredJob } from "./backup-job-outcome.ts";
import { scheduleTimes } from "./schedule-times.ts";

/** Observes an EtcdBackupSchedule from the informer caches: its due times and the backups that it has created. */
export function observeSchedule(world: ControllerWorld, schedule: EtcdBackupSchedule): ObservedSchedule {
  const { informers, clock } = world;
  const nowMs = clock.unixMs();
  // Those of another cluster are of the time before somebody changed the schedule, and none of its business now.
  const backups = informers.backups
    .byIndex(BY_SCHEDULE, keyOf(schedule))
    .filter(({ spec }) => spec.clusterRef.name === schedule.spec.clusterRef.name)
    .toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  const { spec, status } = schedule;
  const isImmediate =
    spec.immediate && status?.nextScheduleTime === undefined && status?.lastScheduleTime === undefined;
  const rehearsing = rehearsalJobOf(world, schedule)?.metadata.annotations?.[ANNOTATIONS.rehearsalOf];
  const rehearsed = [rehearsing, status?.lastRehearsal?.backup];
  const rebuilding = storesOfRebuilds(world, schedule);
  return {
    nowMs,
    schedule,
    times: spec.suspend ? undefined : timesOf(schedule, isImmediate, nowMs),
    isImmediate,
    begunMs: backups.flatMap(scheduledForMs),
    active: backups
      .filter((backup) => backup.metadata.deletionTimestamp === undefined && outcomeOf(backup) === undefined)
      .map(({ metadata }) => metadata.name),
    ended: backups
      .flatMap(
        (backup) => endedBackup(backup, rebuilding.has(backup.spec.storeRef.name) || isInUse(world, backup)) ?? [],
      )
      .map((each) => (rehearsed.includes(each.name) ? { ...each, isRehearsed: true } : each)),
    backups,
    obstacle: obstacleOf(world, schedule),
  };
}

/** The Job of a schedule's rehearsal, if it has one. */
export function rehearsalJobOf({ informers }: ControllerWorld, schedule: EtcdBackupSchedule): StoredJob | undefined {
  const { name, namespace } = schedule.metadata;
  return ownObject(schedule, informers.jobs.get(keyText({ namespace, name: rehearsalJobName(name) })));
}

function timesOf({ metadata, spec, status }: EtcdBackupSchedule, isImmediate: boolean, nowMs: number): ScheduleTimes {
  const createdMs = Date.parse(metadata.creationTimestamp ?? "");
  const seen =
    status === undefined ? "Never" : status.observedGeneration === metadata.generation ? "Current" : "Before";
  const nextMs = status?.nextScheduleTime === undefined ? undefined : Date.parse(status.nextScheduleTime);
  const times = scheduleTimes(spec, lookFromMs({ nowMs, createdMs, seen, nextMs }), nowMs);
  if (times.kind === "Invalid" || !isImmediate) return times;
  // Named by when the schedule was made: whoever sees it first, it is one backup.
  return { ...times, dueMs: [createdMs, ...times.dueMs] };
}

function scheduledForMs({ metadata }: EtcdBackup): readonly number[] {
  const text = metadata.annotations?.[ANNOTATIONS.scheduledFor];
  const time = Date.parse(text ?? "");
  return Number.isNaN(time) ? [] : [time];
}

/** A rebuild from the archive may start from any backup of its cluster in these stores. */
function storesOfRebuilds({ informers }: ControllerWorld, { metadata, spec }: EtcdBackupSchedule): ReadonlySet<string> {
  const cluster = keyText({ namespace: metadata.namespace, name: spec.clusterRef.name });
  const backups = informers.backups.byIndex(BY_CLUSTER_REF, cluster);
  const rebuilds = backups.filter((backup) => backup.spec.fromArchive && !outcomeOf(backup));
  return new Set(rebuilds.map((backup) => backup.spec.storeRef.name));
}

/** A restore reads it until it is over. */
function isInUse({ informers }: ControllerWorld, backup: EtcdBackup): boolean {
  const { metadata, spec, status } = backup;
  const store = keyText({ namespace: metadata.namespace, name: spec.storeRef.name });
  const byPlace = informers.restores
    .byIndex(BY_STORE, store)
    .filter((restore) => restore.status?.snapshot !== undefined && restore.status.snapshot.key === status?.key);
  return [...informers.restores.byIndex(BY_BACKUP, keyOf(backup)), ...byPlace].some(
    (restore) => restore.status?.phase !== "Completed" && restore.status?.phase !== "Failed",
  );
}

function obstacleOf(
  { informers }: ControllerWorld,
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
