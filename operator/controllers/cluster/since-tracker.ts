/**
 * Tracks how long each pod has met a condition, such as being unresponsive.
 *
 * It uses the operator's own clock, because the clocks of the API server and the kubelets may differ from it. A
 * restarted operator counts from zero.
 */
export class SinceTracker<Key> {
  /** Keyed by cluster UID. */
  readonly #clusters = new Map<string, ReadonlyMap<Key, number>>();

  /** Takes the pods that meet the condition now, and forgets the others. Returns when each began to meet it. */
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
