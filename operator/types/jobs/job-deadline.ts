/**
 * The first deadline of a Job that transfers a snapshot. It is a last resort for a process that hangs and cannot detect
 * its own stall (see `backup/job/stall-watchdog`). The operator extends it while the Job advances.
 */
export const SNAPSHOT_JOB_DEADLINE_SECONDS = 7 * 24 * 3600;

/** How far in the future the deadline of an advancing Job stays. */
export const DEADLINE_EXTENSION_SECONDS = 6 * 3600;
