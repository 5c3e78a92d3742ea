/** Pods whose release is remembered; beyond it the one that was asked longest ago is asked again. */
const MAX_ENTRIES = 4_096;

/** Which release the process of each pod is, which cannot change while it is the same pod: it is asked once. */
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
}
