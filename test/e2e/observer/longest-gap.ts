/** Returns the longest interval between consecutive timestamps, such as those of acknowledged writes. */
export function longestGap(timestampsMs: readonly number[]): number {
  let longest = 0;
  for (const [index, timestamp] of timestampsMs.entries())
    longest = Math.max(longest, timestamp - (timestampsMs[index - 1] ?? timestamp));
  return longest;
}
