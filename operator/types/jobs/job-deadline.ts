/**
 * The deadline of a Job that transfers a snapshot. It is a last resort for a process that hangs and cannot detect its
 * own stall. Before the deadline, a Job may run as long as it makes progress (see `backup/job/stall-watchdog`).
 */
export const SNAPSHOT_JOB_DEADLINE_SECONDS = 7 * 24 * 3600;
