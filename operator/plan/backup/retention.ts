/** A schedule's backup that has succeeded or failed. */
export interface FinishedBackup {
  readonly name: string;
  /**
   * The cluster incarnation that the backup belongs to. A new incarnation begins when a cluster is re-created under the
   * same name or is restored in place. Its backups never replace those of an earlier incarnation.
   */
  readonly incarnation: string;
  readonly outcome: "Verified" | "Completed" | "Failed";
  readonly endedMs: number;
  /** Whether a restore is currently reading the backup. */
  readonly isInUse: boolean;
  /** Whether a rehearsal (a test restore) is reading the backup, or the backup was the last to pass a rehearsal. */
  readonly isRehearsed?: boolean;
}

/** A schedule's retention policy. A backup that exceeds either limit is deleted. */
export interface Retention {
  readonly keepLast?: number | undefined;
  readonly maxAgeMs?: number | undefined;
}

/**
 * Returns the backups that the retention policy deletes, oldest first.
 *
 * The limits apply separately to each incarnation of a cluster. They also apply separately to successful and failed
 * backups, so that failures never displace a restorable backup. These backups are kept regardless of the limits:
 * - A backup that is in use or has `isRehearsed` set.
 * - The newest verified backup of each incarnation, or its newest successful backup if none is verified.
 */
export function expiredBackups(
  backups: readonly FinishedBackup[],
  retention: Retention,
  nowMs: number,
): readonly FinishedBackup[] {
  return [...Map.groupBy(backups, ({ incarnation }) => incarnation).values()]
    .flatMap((group) => expiredInIncarnation(newestFirst(group), retention, nowMs))
    .toSorted((a, b) => a.endedMs - b.endedMs);
}

function expiredInIncarnation(
  ordered: readonly FinishedBackup[],
  retention: Retention,
  nowMs: number,
): readonly FinishedBackup[] {
  const protectedBackup = findProtectedBackup(ordered);
  const exceedsLimit = (backup: FinishedBackup, rank: number): boolean =>
    rank >= (retention.keepLast ?? Infinity) || nowMs - backup.endedMs >= (retention.maxAgeMs ?? Infinity);
  return [ordered.filter(isSuccessful), ordered.filter((backup) => !isSuccessful(backup))]
    .flatMap((group) => group.filter(exceedsLimit))
    .filter((backup) => backup !== protectedBackup && !backup.isInUse && backup.isRehearsed !== true);
}

/** A backup that is retained although it is not among the newest successful ones within the limits. */
export interface RetainedBackup {
  readonly name: string;
  readonly reason: "Restoring" | "LastVerified" | "EarlierData" | "Failed" | "Rehearsed";
}

/**
 * Returns the backups that `expiredBackups` keeps in addition to the successful ones within the limits, newest first.
 */
export function retainedExceptions(
  backups: readonly FinishedBackup[],
  retention: Retention,
  nowMs: number,
): readonly RetainedBackup[] {
  const expired = new Set(expiredBackups(backups, retention, nowMs));
  const remaining = newestFirst(backups).filter((backup) => !expired.has(backup));
  const successes = remaining.filter(isSuccessful);
  const { keepLast = Infinity, maxAgeMs = Infinity } = retention;
  const expected = new Set(successes.slice(0, keepLast).filter(({ endedMs }) => nowMs - endedMs < maxAgeMs));
  const reasonFor = (backup: FinishedBackup): RetainedBackup["reason"] => {
    if (backup.isInUse) return "Restoring";
    if (!isSuccessful(backup)) return "Failed";
    if (backup.isRehearsed === true) return "Rehearsed";
    return backup.incarnation === successes[0]?.incarnation ? "LastVerified" : "EarlierData";
  };
  return remaining
    .filter((backup) => !expected.has(backup))
    .map((backup) => ({ name: backup.name, reason: reasonFor(backup) }));
}

/** Returns the next future time at which a backup exceeds the maximum age, or undefined if there is none. */
export function nextExpiryMs(
  backups: readonly FinishedBackup[],
  { maxAgeMs }: Retention,
  nowMs: number,
): number | undefined {
  if (maxAgeMs === undefined) return undefined;
  const times = backups.map(({ endedMs }) => endedMs + maxAgeMs).filter((time) => time > nowMs);
  return times.length === 0 ? undefined : Math.min(...times);
}

function findProtectedBackup(ordered: readonly FinishedBackup[]): FinishedBackup | undefined {
  return ordered.find(({ outcome }) => outcome === "Verified") ?? ordered.find(isSuccessful);
}

function isSuccessful({ outcome }: FinishedBackup): boolean {
  return outcome !== "Failed";
}

/** Sorts backups, newest first. Names break ties, so that every operator process reaches the same decision. */
function newestFirst(backups: readonly FinishedBackup[]): readonly FinishedBackup[] {
  return backups.toSorted((a, b) => b.endedMs - a.endedMs || (a.name < b.name ? 1 : -1));
}
