/**
 * Checks whether a signal is aborted. It is a function because TypeScript would narrow `signal.aborted` after one check
 * and assume that it never changes.
 */
export function isAborted(signal: AbortSignal | undefined): boolean {
  return signal?.aborted === true;
}
