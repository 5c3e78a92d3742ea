/**
 * Throws if an invariant is broken. Use it only for programmer errors. Crashing is safe, because the data is replicated
 * on other members.
 */
export function assert(condition: unknown, invariant: string): asserts condition {
  if (!condition) throw new Error(`invariant violated: ${invariant}`);
}

/** Returns a value that the surrounding code guarantees to be defined. Throws if it is undefined. */
export function must<T>(value: T | undefined, invariant = "the value is present"): T {
  assert(value !== undefined, invariant);
  return value;
}

/** Makes a switch over a union exhaustive: the compiler proves that this call cannot be reached. */
export function unreachable(value: never): never {
  throw new Error(`invariant violated: unexpected case ${String(value)}`);
}
