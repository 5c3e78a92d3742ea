/**
 * Returns the `rangeEnd` that selects all keys with a prefix. It is the prefix up to its last byte below 0xff, with
 * that byte incremented.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  for (let last = prefix.length - 1; last >= 0; last--) {
    const byte = prefix[last] ?? 0xff;
    if (byte === 0xff) continue;
    // Copy explicitly, because `slice` on a Buffer returns a view.
    const end = new Uint8Array(prefix.subarray(0, last + 1));
    end[last] = byte + 1;
    return end;
  }
  // In etcd, a range end of one zero byte means that the range has no upper bound.
  return Uint8Array.of(0);
}
