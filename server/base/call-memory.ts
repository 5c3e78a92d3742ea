/** What one call takes of the memory for clients (`rpc/client-memory`). All of it is given back when the call is over. */
export interface CallMemory {
  /** The call is over, or its connection was cut: nothing more should be made for it. */
  readonly isClosed: boolean;
  /** Counts bytes that are there already, such as requests and watchers. A negative number gives them back. */
  keep(bytes: number): void;
  /** Counts a part of an answer that cannot wait for room, until the transport has the answer. */
  owe(bytes: number): void;
  /** Sets how much a stream holds for later answers that cannot wait for room. It counts for half of the limit at most, so that one alone is not cut. */
  hold(bytes: number): void;
  /** Whether an answer of this size may be made now. */
  hasRoom(bytes: number): boolean;
  /** Gives back what was reserved, and waits for its turn to reserve this much. Also resolves when the call is over. */
  waitForRoom(bytes: number): Promise<void>;
  /** Sets how much is reserved for answers that the transport does not have yet. */
  reserve(bytes: number): void;
}
