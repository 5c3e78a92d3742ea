/** A backup of a schedule that has ended, one way or the other. */
export interface FinishedBackup {
  readonly name: string;
  /**
   * The life of a cluster that it is of. A cluster that was deleted and made again under its old name has another one; no
   * number of its backups makes up for those from before.
   */
  readonly incarnation: string;
  readonly outcome: "Verified" | "Completed" | "Failed";
  readonly endedMs: number;
  /** Whether a restore reads it at the moment. */
  readonly isInUse: boolean;
  /** Whether it is being rehearsed, or was the last to pass a rehearsal. */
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
 * Each incarnation of a cluster is counted separately. So are successful and failed backups, so that failures never
 * displace a restorable backup. Whatever the limits, a backup that is being restored is kept, and so is the newest
 * verified backup of each incarnation (or the newest successful one, if none is verified).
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

/** A backup that stays although a user who counts the newest successful ones would not expect it. */
export interface RetainedBackup {
  readonly name: string;
  readonly reason: "Restoring" | "LastVerified" | "EarlierData" | "Failed" | "Rehearsed";
}

/** The backups that `beyondRetention` spares in addition to the successful ones within the bounds, newest first. */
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

/** When the next backup grows too old, from now on; undefined if none ever does. */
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

/** Names break ties, so that every operator decides the same. */
function newestFirst(backups: readonly FinishedBackup[]): readonly FinishedBackup[] {
  return backups.toSorted((a, b) => b.endedMs - a.endedMs || (a.name < b.name ? 1 : -1));
}
