import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { Condition } from "../../types/condition.ts";
import { relativeTime } from "../output.ts";
import { kubectl, type Target } from "./next-command.ts";
import type { Problem } from "./problem.ts";

/** These two limits are those of the alerts KvorumBackupTooOld and KvorumArchiveLagging. */
const BACKUP_LIMIT_MS = 2 * 3_600_000;
const ARCHIVE_LAG_LIMIT_SECONDS = 300;

/** The reasons for which a schedule has nothing to archive or to rehearse yet. */
const NORMAL_REASONS: ReadonlySet<string> = new Set([
  "Hibernated",
  "NotFounded",
  "Restoring",
  "NoBackup",
  "Rehearsing",
]);
/** The reasons that every archiver has while it starts. They count once they have lasted for `START_LIMIT_MS`. */
const STARTING_REASONS: ReadonlySet<string> = new Set(["ArchiverNotRunning", "WaitingForBackup", "Starting"]);
const START_LIMIT_MS = 120_000;

type Fact = Pick<Problem, "reason" | "message">;

/** Lists what keeps the schedules from taking backups, from archiving and from rehearsing. */
export function backupProblems(
  target: Target,
  schedules: readonly EtcdBackupSchedule[],
  nowMs: number,
): readonly Problem[] {
  return schedules
    .filter(({ spec }) => !spec.suspend)
    .flatMap((schedule) => {
      const { name } = schedule.metadata;
      const failed = (schedule.status?.conditions ?? []).filter((condition) => isProblem(condition, nowMs));
      const facts = failed.length > 0 || target.cluster.spec.replicas === 0 ? failed : delays(schedule, nowMs);
      return facts.map(({ reason, message }) => ({
        severity: "Warning",
        reason,
        subject: `etcdbackupschedule/${name}`,
        message: `EtcdBackupSchedule ${name}: ${message}`,
        command: kubectl(target, `describe etcdbackupschedule ${name}`),
      }));
    });
}

function isProblem({ status, reason, lastTransitionTime }: Condition, nowMs: number): boolean {
  const isStarting = STARTING_REASONS.has(reason) && nowMs - Date.parse(lastTransitionTime) < START_LIMIT_MS;
  return status !== "True" && !NORMAL_REASONS.has(reason) && !isStarting;
}

/** Finds a backup that hangs and an archive that falls behind. No condition reports either. */
function delays({ status = {} }: EtcdBackupSchedule, nowMs: number): readonly Fact[] {
  const { lastScheduleTime: dueAt, lastSuccessfulTime = "", active = [], archive: { lagSeconds = 0 } = {} } = status;
  const isOverdue =
    dueAt !== undefined &&
    active.length > 0 &&
    lastSuccessfulTime < dueAt &&
    nowMs - Date.parse(dueAt) > BACKUP_LIMIT_MS;
  const lag = { reason: "ArchiveLagging", message: `the archive is ${String(lagSeconds)} s behind the cluster` };
  return [
    ...(isOverdue
      ? [{ reason: "BackupOverdue", message: `the backup that was due ${relativeTime(dueAt, nowMs)} has not finished` }]
      : []),
    ...(lagSeconds > ARCHIVE_LAG_LIMIT_SECONDS ? [lag] : []),
  ];
}
