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
  /** Whether the cluster is gone, or has been created again without this backup's data or volumes. */
  readonly isOfLostCluster?: boolean;
  /** Set if the archive can start from the backup. `OutOfTurn` means that it has asked for it, as after a gap. */
  readonly archiveBase?: "Scheduled" | "OutOfTurn";
}

/**
 * The number of periods in `archive.keep`, each of which keeps one backup. The archive reaches up to one period further
 * back than it must.
 */
const ARCHIVE_PERIODS = 7;

/** A schedule's retention policy. A backup that exceeds either limit is deleted. */
export interface Retention {
  readonly keepLast?: number | undefined;
  readonly maxAgeMs?: number | undefined;
  /** How far back the schedule's archive must reach. */
  readonly archiveKeepMs?: number | undefined;
}

/**
 * Returns the backups that the retention policy deletes, oldest first.
 *
 * The limits apply separately to each incarnation of a cluster. They also apply separately to successful and failed
 * backups, so that failures never displace a restorable backup. These backups are kept regardless of the limits:
 * - A backup that is in use or has `isRehearsed` set.
 * - The newest verified backup of each incarnation, or its newest successful backup if none is verified.
 * - The successful backups of a lost cluster, and those that the archive needs.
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
  const bases = archiveBases(ordered, retention, nowMs);
  const exceedsLimit = (backup: FinishedBackup, rank: number): boolean =>
    rank >= (retention.keepLast ?? Infinity) || nowMs - backup.endedMs >= (retention.maxAgeMs ?? Infinity);
  return [ordered.filter(isSuccessful), ordered.filter((backup) => !isSuccessful(backup))]
    .flatMap((group) => group.filter(exceedsLimit))
    .filter((backup) => backup !== protectedBackup && !backup.isInUse && backup.isRehearsed !== true)
    .filter((backup) => !bases.has(backup) && !(backup.isOfLostCluster === true && isSuccessful(backup)));
}

/**
 * Returns the backups of one incarnation without which the archive would not reach back `archiveKeepMs`: the newest one
 * before that span, and those in it that start a window. The first of each period stays too, to succeed the former.
 */
function archiveBases(
  ordered: readonly FinishedBackup[],
  { archiveKeepMs }: Retention,
  nowMs: number,
): ReadonlySet<FinishedBackup> {
  if (archiveKeepMs === undefined) return new Set();
  const bases = ordered.filter((backup) => backup.archiveBase !== undefined && isSuccessful(backup));
  const recent = bases.filter(({ endedMs }) => nowMs - endedMs <= archiveKeepMs);
  if (recent.length === 0) return new Set();
  const periods = Map.groupBy(recent, ({ endedMs }) => Math.floor((endedMs * ARCHIVE_PERIODS) / archiveKeepMs));
  return new Set([
    ...bases.slice(recent.length, recent.length + 1),
    ...recent.filter(({ archiveBase }) => archiveBase === "OutOfTurn"),
    ...[...periods.values()].flatMap((period) => period.slice(-1)),
  ]);
}

/** A backup that is retained although it is not among the newest successful ones within the limits. */
export interface RetainedBackup {
  readonly name: string;
  readonly reason: "Restoring" | "LastVerified" | "EarlierData" | "Failed" | "Rehearsed" | "Archive";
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
  const lastVerified = findProtectedBackup(
    successes.filter((backup) => backup.incarnation === successes[0]?.incarnation),
  );
  const reasonFor = (backup: FinishedBackup): RetainedBackup["reason"] => {
    if (backup.isInUse) return "Restoring";
    if (!isSuccessful(backup)) return "Failed";
    if (backup.isRehearsed === true) return "Rehearsed";
    if (backup.isOfLostCluster === true || backup.incarnation !== successes[0]?.incarnation) return "EarlierData";
    return backup === lastVerified ? "LastVerified" : "Archive";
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
