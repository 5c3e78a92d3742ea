/**
 * Thrown for bytes that are not a valid message: they are truncated, malformed, or hold a number that is out of range.
 */
export class WireError extends Error {
  override readonly name = "WireError";
}
