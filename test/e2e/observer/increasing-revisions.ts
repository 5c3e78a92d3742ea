/**
 * I5: the revision that a watcher sees never goes back, also over reconnections to other members: every write has a
 * revision of its own, so the revisions of the events grow.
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
