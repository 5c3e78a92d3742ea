/**
 * Checks invariant I5: the revisions that a watcher receives strictly increase, even across reconnections to other
 * members. No revision may repeat, because every write has its own revision. Returns the violations.
 */
export function increasingRevisions(revisions: readonly number[]): readonly string[] {
  const violations: string[] = [];
  for (const [index, revision] of revisions.entries()) {
    const previous = revisions[index - 1];
    if (previous !== undefined && revision <= previous)
      violations.push(`after an event of revision ${String(previous)} came one of ${String(revision)}`);
  }
  return violations;
}
