/** A write that the cluster has acknowledged. */
export interface AcknowledgedWrite {
  /** Writes of one lane follow each other: the next begins after the answer to the one before. */
  readonly lane: number;
  readonly key: string;
  readonly value: string;
  readonly revision: number;
}

/** A key as it is read at the end. */
export interface StoredKey {
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
}

/**
 * I1: no acknowledged write is lost, changed or reordered. Each write is sent once under a key of its own, so a key has
 * to be there with the very revision that was answered, and the revisions of a lane grow. Writes in their order of
 * acknowledgement.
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
