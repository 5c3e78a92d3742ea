/** Returns the messages of an error and of its causes, outermost first. */
export function errorChainMessages(error: unknown): readonly string[] {
  // A step and its clean-up have both failed.
  if (error instanceof SuppressedError) return [error.suppressed, error.error].flatMap(errorChainMessages);
  if (!(error instanceof Error)) return [String(error)];
  return [error.message, ...(error.cause === undefined ? [] : errorChainMessages(error.cause))];
}
