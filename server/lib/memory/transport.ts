// What memory accounting needs from a transport.

/** The parts of a client connection that memory accounting uses. */
export interface ClientLink {
  readonly host: string;
  /** Returns the total number of bytes received from the client. `sentBytes` returns the total sent to it. */
  receivedBytes(): number;
  sentBytes(): number;
  /**
   * Called before each poll. A transport that does not report every change of its buffers calls `setBuffered` here, which
   * also requests the next poll.
   */
  refresh?(): void;
  close(): void;
}

/** The transport's side of a request that needs memory. */
export interface IncomingRequest {
  /** Whether the client is known to owe more of the request. */
  readonly isIncomplete: boolean;
  /** Returns a count that grows as the request arrives. */
  receivedBytes(): number;
  /** Called when a request that had to wait may arrive. */
  onAdmitted(): void;
  /** Drops a waiting request, and releases the memory that it holds. Its handler has not started. */
  refuse(): void;
}

/** The transport's side of a call whose client may leave it unread, while it reads other calls of the connection. */
export interface OutgoingStream {
  /** The bytes sent so far, if the stream's own flow control holds further ones back. */
  readonly blockedAt: number | undefined;
  abort(): void;
}
