import type { DomainError } from "./domain-error.ts";

/** The means to make a call's client try another member. */
export interface Redirection {
  /** Returns the error that makes the client retry. Use it only if the call has had no effect, and never will. */
  refuse(): DomainError;
}
