/** Something happened that must never happen, or will never happen that must. */
export class Violation extends Error {}

/** Fails with that sentence unless it holds. */
export function mustHold(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Violation(message);
}
