/** What is remembered of a pod whose status the API server acknowledged. */
type PodState = "running" | "deleting" | "deleted";

/** Every pod that was acknowledged as running, and what its kubelet asked for afterwards. */
export class PodLedger {
  readonly #pods = new Map<string, { readonly name: string; readonly state: PodState }>();

  get started(): number {
    return this.#pods.size;
  }

  /** How many are gone for good. */
  get deletedCount(): number {
    return [...this.#pods.values()].filter(({ state }) => state === "deleted").length;
  }

  /** The API server has acknowledged that it runs. */
  recordRunning(uid: string, name: string): void {
    if (!this.#pods.has(uid)) this.#pods.set(uid, { name, state: "running" });
  }

  /** Its final deletion is asked for: from now on it may be gone. */
  recordDeleting(uid: string, name: string): void {
    this.#pods.set(uid, { name, state: "deleting" });
  }

  /** The deletion was acknowledged. */
  recordDeleted(uid: string, name: string): void {
    this.#pods.set(uid, { name, state: "deleted" });
  }

  /** Pods that are not there though nobody finally deleted them, and pods that are there though they were deleted. */
  verify(present: ReadonlySet<string>): readonly string[] {
    const problems: string[] = [];
    for (const [uid, { name, state }] of this.#pods) {
      if (state === "running" && !present.has(uid)) problems.push(`pod ${name} was lost`);
      if (state === "deleted" && present.has(uid)) problems.push(`pod ${name} came back`);
    }
    return problems;
  }
}
