/**
 * The interface through which a service reports the memory that one call uses to `ClientMemory`. There are two kinds of
 * memory:
 *
 * - Charged bytes are already allocated. If the total for all clients exceeds a limit, the member closes connections.
 * - Reserved bytes are set aside for a response that has not reached the transport yet. They count against the member's
 *   budget for responses. While that budget is full, new responses may have to wait.
 *
 * Both kinds are released when the call finishes.
 */
export interface CallMemory {
  /**
   * Whether the call has finished or its connection was closed. If so, the service should stop building responses for
   * it.
   */
  readonly isClosed: boolean;
  /** The bytes that are currently charged to the call, and those that are reserved for it. */
  readonly chargedBytes: number;
  readonly reservedBytes: number;
  /** Charges the call for bytes that are already allocated, such as requests. A negative number releases them. */
  charge(bytes: number): void;
  /** Like `charge`, for memory that stays while the client is idle, such as a watcher's. */
  chargeStanding(bytes: number): void;
  /** Lets other requests have this one's part of the budget for requests. Call it before a long wait. */
  releaseRequest(): void;
  /**
   * Charges the call for part of a response. Use it when the response must be built immediately, without waiting for
   * the budget. The transport releases the charge when it encodes the response.
   */
  chargeUntilEncoded(bytes: number): void;
  /**
   * Sets the size of a stream's backlog, which is data that is already queued for later responses, and charges the call
   * for it. The charge is capped at half of `maxTransitBytes`, so that one backlog alone does not cause its connection
   * to be closed.
   */
  setBacklog(bytes: number): void;
  /** Checks whether the budget allows a response of this size to be built immediately. */
  hasBudget(bytes: number): boolean;
  /** Releases the current reservation and waits until `bytes` are reserved. Also resolves when the call finishes. */
  waitForBudget(bytes: number): Promise<void>;
  /**
   * Sets the number of bytes that are reserved for this call's responses. Replaces the previous reservation, and never
   * waits.
   */
  reserve(bytes: number): void;
}
