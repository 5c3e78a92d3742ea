/**
 * The last resort for a Job that moves a snapshot, in case its process hangs and cannot notice that it has stalled.
 * Working Jobs are limited only by their progress (`backup/job/stall-watchdog`) until then.
 */
export const SNAPSHOT_JOB_DEADLINE_SECONDS = 7 * 24 * 3600;
