/**
 * The interface through which a service accounts for the memory of one call in `ClientMemory`. Everything is released
 * when the call finishes.
 */
export interface CallMemory {
  /** Whether the call has finished or its connection was closed. If so, the service should build nothing more for it. */
  readonly isClosed: boolean;
  /** Counts bytes that are already allocated, such as requests and watchers. A negative number releases them. */
  charge(bytes: number): void;
  /** Counts a part of a response that cannot wait for memory. The transport releases it when it encodes the response. */
  chargeUntilEncoded(bytes: number): void;
  /**
   * Sets how much a stream holds for later responses that cannot wait for memory. At most half of `maxClientBytes` is
   * counted, so that one backlog alone does not close its connection.
   */
  setBacklog(bytes: number): void;
  /** Whether a response of this size may be built immediately. */
  hasBudget(bytes: number): boolean;
  /** Releases the current reservation and waits until `bytes` are reserved. Also resolves when the call finishes. */
  waitForBudget(bytes: number): Promise<void>;
  /** Sets how much is reserved for responses that have not reached the transport yet. */
  reserve(bytes: number): void;
}
