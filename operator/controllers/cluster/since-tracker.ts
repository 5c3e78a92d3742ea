/**
 * Tracks since when something has been true of each pod, such as that it does not respond.
 *
 * It uses the operator's own clock, because the clocks of the API server and the kubelets may differ from it. A
 * restarted operator counts from zero.
 */
export class SinceTracker<Key> {
  /** Keyed by cluster UID. */
  readonly #clusters = new Map<string, ReadonlyMap<Key, number>>();

  /** Records of which of a cluster's pods it is true now. Returns since when it has been true of each without a break. */
  update(clusterUid: string, keys: readonly Key[], nowMs: number): ReadonlyMap<Key, number> {
    const previous = this.#clusters.get(clusterUid);
    const current = new Map(keys.map((key) => [key, previous?.get(key) ?? nowMs]));
    this.#clusters.set(clusterUid, current);
    return current;
  }

  forget(clusterUid: string): void {
    this.#clusters.delete(clusterUid);
  }
}
