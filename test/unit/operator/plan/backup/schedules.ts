import { timestamp } from "#/operator/types/condition.ts";
import { etcdBackup, etcdBackupSchedule } from "#/test/support/operator/operator-objects.ts";
import { NOW_MS } from "../observed.ts";

/** Returns the timestamp at this many seconds from the time of the observation. */
export const at = (seconds) => timestamp(NOW_MS + seconds * 1000);

/** Returns an observation of a schedule without backups, whose next backup is due in an hour. */
export function observedSchedule({ spec, status, ...overrides } = {}) {
  return {
    nowMs: NOW_MS,
    schedule: { ...etcdBackupSchedule(spec), status },
    times: { kind: "Times", dueMs: [], nextMs: NOW_MS + 3_600_000 },
    isImmediate: false,
    timesWithBackupMs: [],
    active: [],
    finishedBackups: [],
    backups: [],
    obstacle: undefined,
    ...overrides,
  };
}

export function backupWith(name, status?, metadata = {}, spec = {}) {
  const backup = etcdBackup(spec, name);
  return { ...backup, metadata: { ...backup.metadata, ...metadata }, status };
}
