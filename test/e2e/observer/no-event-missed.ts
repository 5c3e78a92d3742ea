/** I5: a watcher that began with the first revision has seen every write that was acknowledged. */
export function noEventMissed(
  writes: readonly { readonly revision: number }[],
  watchedRevisions: readonly number[],
): readonly string[] {
  const received = new Set(watchedRevisions);
  return writes.flatMap(({ revision }) => (received.has(revision) ? [] : [`no event of revision ${String(revision)}`]));
}
