/** The longest time without an acknowledged write, from the first to the last of these moments. */
export function longestGap(timestampsMs: readonly number[]): number {
  let longest = 0;
  for (const [index, timestamp] of timestampsMs.entries())
    longest = Math.max(longest, timestamp - (timestampsMs[index - 1] ?? timestamp));
  return longest;
}
