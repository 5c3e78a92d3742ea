/** Returns the message of the EvenSize warning for a cluster of this size, or undefined if the size is odd or zero. */
export function evenSizeWarning(replicas: number): string | undefined {
  if (replicas === 0 || replicas % 2 === 1) return undefined;
  return `${String(replicas)} members tolerate no more failures than ${String(replicas - 1)}`;
}
