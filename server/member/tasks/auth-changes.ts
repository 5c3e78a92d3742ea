import type { Replica } from "../data-dir/replica.ts";

/** Tells the calls that are under way when permissions may have changed, through an entry or a snapshot. */
export class AuthChanges {
  readonly #replica: Pick<Replica, "machine">;
  readonly #listeners = new Set<() => void>();
  #reportedRevision = 0;

  constructor(replica: Pick<Replica, "machine">) {
    this.#replica = replica;
  }

  /** Returns the function that removes the listener. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Call it after entries or a snapshot have been applied. */
  onApplied(): void {
    const { enforcedRevision } = this.#replica.machine.auth;
    if (enforcedRevision === this.#reportedRevision) return;
    this.#reportedRevision = enforcedRevision;
    for (const listener of this.#listeners) listener();
  }
}
