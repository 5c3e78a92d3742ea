/** An error whose message is all that a user needs. For other errors, a developer needs the stack trace. */
export class ExplainedError extends Error {}
