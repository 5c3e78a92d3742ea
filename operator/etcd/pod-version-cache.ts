/**
 * The maximum number of cached pods. Beyond it, the oldest entry is evicted, and that pod's version is requested again.
 */
const MAX_ENTRIES = 4_096;

/**
 * Caches the Kvorum version of each pod by its UID. The version cannot change during a pod's lifetime, so it is
 * requested only once.
 */
export class PodVersionCache {
  readonly #versions = new Map<string, string>();

  get(podUid: string): string | undefined {
    return this.#versions.get(podUid);
  }

  set(podUid: string, version: string): void {
    this.#versions.delete(podUid);
    this.#versions.set(podUid, version);
    if (this.#versions.size <= MAX_ENTRIES) return;
    const [oldest] = this.#versions.keys();
    if (oldest !== undefined) this.#versions.delete(oldest);
  }

  forget(podUid: string): void {
    this.#versions.delete(podUid);
  }
}
