/**
 * Checks whether bytes fit under a dynamic threshold (Choudhury and Hahne, 1998). The more an owner holds, the more it
 * must leave free, so a newcomer finds room without a count of the owners.
 */
export function fitsThreshold(freeBytes: number, ownBytes: number, bytes: number): boolean {
  return bytes + ownBytes <= freeBytes;
}
