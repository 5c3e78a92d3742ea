/** Hashes passwords with bcrypt. bcrypt is deliberately slow, so it never runs on the event loop. */
export interface PasswordHasher {
  /** Returns the bcrypt hash of a password. Rejects with the fault "too-many-requests" if the queue is full. */
  hash(password: string): Promise<string>;
  /**
   * Checks a password against a bcrypt hash. A malformed hash matches no password. If `isStillNeeded` returns false
   * when the check leaves the queue, the check is skipped and the call rejects with the fault "canceled". Rejects with
   * "too-many-requests" if the queue is full.
   */
  matches(password: string, hash: string, isStillNeeded: () => boolean): Promise<boolean>;
}
