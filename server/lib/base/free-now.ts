/** Frees the whole buffer behind an array without waiting for a garbage collection. Every view on it becomes empty. */
export function freeNow({ buffer }: ArrayBufferView): void {
  if (buffer.byteLength > 0) (buffer as ArrayBuffer).transfer(0);
}
