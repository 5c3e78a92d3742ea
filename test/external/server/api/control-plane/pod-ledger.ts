/** The recorded state of a pod whose status the API server acknowledged. */
type PodState = "running" | "deleting" | "deleted";

/** Records every pod that was acknowledged as running, and whether its kubelet later deleted it. */
export class PodLedger {
  readonly #pods = new Map<string, { readonly name: string; readonly state: PodState }>();

  /** The number of pods that have been recorded, including those that were later deleted. */
  get started(): number {
    return this.#pods.size;
  }

  /** The number of pods whose final deletion was acknowledged. */
  get deletedCount(): number {
    return [...this.#pods.values()].filter(({ state }) => state === "deleted").length;
  }

  /** Records that the API server acknowledged the pod as running. */
  recordRunning(uid: string, name: string): void {
    if (!this.#pods.has(uid)) this.#pods.set(uid, { name, state: "running" });
  }

  /** Records that the pod's final deletion was requested. From this point on, the pod may be missing. */
  recordDeleting(uid: string, name: string): void {
    this.#pods.set(uid, { name, state: "deleting" });
  }

  /** Records that the deletion was acknowledged. */
  recordDeleted(uid: string, name: string): void {
    this.#pods.set(uid, { name, state: "deleted" });
  }

  /**
   * Reports the pods that are missing although they were never deleted, and the pods that exist although they were
   * deleted.
   */
  verify(present: ReadonlySet<string>): readonly string[] {
    const problems: string[] = [];
    for (const [uid, { name, state }] of this.#pods) {
      if (state === "running" && !present.has(uid)) problems.push(`pod ${name} was lost`);
      if (state === "deleted" && present.has(uid)) problems.push(`pod ${name} came back`);
    }
    return problems;
  }
}
