/** How often a pod's count may start over, as it does when its container restarts. */
const MAX_RESTARTS = 3;

interface ProgressRecord {
  readonly restarts: number;
  readonly progress: number;
  readonly atMs: number;
}

/**
 * Tracks when each member last made progress in starting or catching up, on the operator's own clock. After
 * `MAX_RESTARTS`, only a new maximum counts as progress, so a container that keeps crashing at the same point makes
 * none. A restarted operator counts from its first observation.
 */
export class ProgressTracker {
  /** Keyed by cluster UID, then by pod UID. */
  readonly #clusters = new Map<string, ReadonlyMap<string, ProgressRecord>>();

  /**
   * Records the progress that each pod of a cluster reports, and returns the updated records. Both maps are keyed by
   * pod UID. `working` has the pods whose progress the status shows. They get a record even if they do not respond.
   */
  update(
    clusterUid: string,
    reports: ReadonlyMap<string, number | undefined>,
    nowMs: number,
    working: readonly string[] = [],
  ): ReadonlyMap<string, ProgressRecord> {
    const records = new Map<string, ProgressRecord>();
    for (const [uid, progress = 0] of reports) {
      const previous = this.#clusters.get(clusterUid)?.get(uid);
      if (previous) records.set(uid, nextRecord(previous, progress, nowMs));
      else if (progress > 0 || working.includes(uid)) records.set(uid, { progress, restarts: 0, atMs: nowMs });
    }
    this.#clusters.set(clusterUid, records);
    return records;
  }

  forget(clusterUid: string): void {
    this.#clusters.delete(clusterUid);
  }
}

function nextRecord(previous: ProgressRecord, progress: number, nowMs: number): ProgressRecord {
  if (progress > previous.progress) return { ...previous, progress, atMs: nowMs };
  const startsOver = progress > 0 && progress < previous.progress && previous.restarts < MAX_RESTARTS;
  return startsOver ? { ...previous, progress, restarts: previous.restarts + 1 } : previous;
}
