/** A write that the cluster has acknowledged. */
export interface AcknowledgedWrite {
  /**
   * The number of the client's write loop that sent this write. Writes in one lane are sequential: each starts after
   * the response to the previous write.
   */
  readonly lane: number;
  readonly key: string;
  readonly value: string;
  readonly revision: number;
}

/** A key as read back at the end of a scenario. */
export interface StoredKey {
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
}

/**
 * Checks invariant I1: no acknowledged write is lost, changed or reordered. Returns the violations.
 *
 * Each write is sent once with a unique key, so the key must exist with exactly the acknowledged revision. Revisions
 * must increase within a lane. `writes` must be in order of acknowledgment.
 */
export function noWriteLost(
  writes: readonly AcknowledgedWrite[],
  storedKeys: ReadonlyMap<string, StoredKey>,
): readonly string[] {
  const violations: string[] = [];
  const lastWriteByLane = new Map<number, AcknowledgedWrite>();
  for (const write of writes) {
    const { key, lane, revision } = write;
    const stored = storedKeys.get(key);
    const description = `${key}, acknowledged at revision ${String(revision)}`;
    if (!stored) violations.push(`${description}, is lost`);
    else if (stored.modRevision !== revision || stored.createRevision !== revision)
      violations.push(
        `${description}, is found at ${String(stored.modRevision)}, made at ${String(stored.createRevision)}`,
      );
    else if (stored.value !== write.value) violations.push(`${description}, has another value: ${stored.value}`);
    const previous = lastWriteByLane.get(lane);
    if (previous && previous.revision >= revision)
      violations.push(
        `${description}, was begun after ${previous.key} was acknowledged at ${String(previous.revision)}`,
      );
    lastWriteByLane.set(lane, write);
  }
  return violations;
}
