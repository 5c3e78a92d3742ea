/** Returns the messages of an error and of its causes, outermost first. */
export function errorChainMessages(error: unknown): readonly string[] {
  if (!(error instanceof Error)) return [String(error)];
  return [error.message, ...(error.cause === undefined ? [] : errorChainMessages(error.cause))];
}
