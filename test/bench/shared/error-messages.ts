/** Returns the messages of an error and its causes, outermost first. */
export function errorMessages(error: unknown): readonly string[] {
  if (error instanceof SuppressedError) return [...errorMessages(error.suppressed), ...errorMessages(error.error)];
  if (!(error instanceof Error)) return [String(error)];
  return [error.message, ...(error.cause === undefined ? [] : errorMessages(error.cause))];
}
