/** I5: a watcher that began with the first revision has seen every write that was acknowledged. */
export function noEventMissed(
  writes: readonly { readonly revision: number }[],
  watched: readonly number[],
): readonly string[] {
  const seen = new Set(watched);
  return writes.flatMap(({ revision }) => (seen.has(revision) ? [] : [`no event of revision ${String(revision)}`]));
}
