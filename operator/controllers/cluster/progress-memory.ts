interface Mark {
  readonly progress: number;
  readonly atMs: number;
}

/**
 * Tracks when each joining member last made progress, on the operator's own clock. Only a new maximum counts, so a
 * container that keeps crashing at the same point makes none. A restarted operator counts from its first observation.
 */
export class ProgressMemory {
  /** By the UIDs of cluster and pod. */
  readonly #clusters = new Map<string, ReadonlyMap<string, Mark>>();

  /** Takes the progress that each pod of a cluster reports, by its UID. */
  note(clusterUid: string, reports: ReadonlyMap<string, number | undefined>, nowMs: number): ReadonlyMap<string, Mark> {
    const marks = new Map<string, Mark>();
    for (const [uid, progress = 0] of reports) {
      const before = this.#clusters.get(clusterUid)?.get(uid);
      if (progress > (before?.progress ?? 0)) marks.set(uid, { progress, atMs: nowMs });
      else if (before) marks.set(uid, before);
    }
    this.#clusters.set(clusterUid, marks);
    return marks;
  }

  forget(clusterUid: string): void {
    this.#clusters.delete(clusterUid);
  }
}
