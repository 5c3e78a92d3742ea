interface ProgressRecord {
  readonly progress: number;
  readonly atMs: number;
}

/**
 * Tracks when each joining member last made progress, on the operator's own clock. Only a new maximum counts as
 * progress, so a container that keeps crashing at the same point makes none. A restarted operator counts from its first
 * observation.
 */
export class ProgressTracker {
  /** Keyed by cluster UID, then by pod UID. */
  readonly #clusters = new Map<string, ReadonlyMap<string, ProgressRecord>>();

  /**
   * Records the progress that each pod of a cluster reports, and returns the updated records. Both maps are keyed by
   * pod UID.
   */
  update(
    clusterUid: string,
    reports: ReadonlyMap<string, number | undefined>,
    nowMs: number,
  ): ReadonlyMap<string, ProgressRecord> {
    const records = new Map<string, ProgressRecord>();
    for (const [uid, progress = 0] of reports) {
      const previous = this.#clusters.get(clusterUid)?.get(uid);
      if (progress > (previous?.progress ?? 0)) records.set(uid, { progress, atMs: nowMs });
      else if (previous) records.set(uid, previous);
    }
    this.#clusters.set(clusterUid, records);
    return records;
  }

  forget(clusterUid: string): void {
    this.#clusters.delete(clusterUid);
  }
}
