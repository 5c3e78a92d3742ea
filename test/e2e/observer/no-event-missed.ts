/**
 * Checks invariant I5: a watcher that started at the first revision has received an event for every acknowledged write.
 * Returns the violations.
 */
export function noEventMissed(
  writes: readonly { readonly revision: number }[],
  watchedRevisions: readonly number[],
): readonly string[] {
  const received = new Set(watchedRevisions);
  return writes.flatMap(({ revision }) => (received.has(revision) ? [] : [`no event of revision ${String(revision)}`]));
}
