/** A violation of a safety or liveness property. */
export class Violation extends Error {}

/** Throws a Violation with the given message unless the condition holds. */
export function mustHold(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Violation(message);
}
