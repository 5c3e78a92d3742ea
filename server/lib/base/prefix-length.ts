const SLASH = 0x2f;

/**
 * Returns the length of the prefix that has up to `depth` path segments after the first `start` bytes. A prefix ends with
 * a slash, so it never includes the key's last segment.
 */
export function prefixLength(key: Uint8Array, start: number, depth: number): number {
  let end = start + Number(key[start] === SLASH);
  for (let segment = 0; segment < depth; segment++) {
    const slash = key.indexOf(SLASH, end);
    if (slash < 0) break;
    end = slash + 1;
  }
  return end;
}
