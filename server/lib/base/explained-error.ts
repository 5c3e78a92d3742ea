/** An error whose message fully explains the problem to the user, so that no stack trace is needed. */
export class ExplainedError extends Error {}
