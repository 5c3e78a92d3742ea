interface ProgressRecord {
  readonly progress: number;
  readonly atMs: number;
}

/**
 * Tracks when each joining member last made progress, on the operator's own clock. Only a new maximum counts, so a
 * container that keeps crashing at the same point makes none. A restarted operator counts from its first observation.
 */
export class ProgressTracker {
  /** By the UIDs of cluster and pod. */
  readonly #clusters = new Map<string, ReadonlyMap<string, ProgressRecord>>();

  /** Takes the progress that each pod of a cluster reports, by its UID. */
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
