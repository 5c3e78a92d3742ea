/** A unit of work for a client: a connection, a request or a stream. */
export interface ClientWork {
  /** The name of the work in log lines. */
  readonly name: string;
  /** Aborts the work after a bug, by sending an error response or closing the connection. */
  readonly fail: () => void;
}

/**
 * The error boundary around all work for clients. A bug inside it is logged with its stack, counted in
 * `kvorum_bugs_total`, and aborts only the affected work. The process exits only for failures in Raft, the log, the
 * store, or the code that applies entries.
 */
export interface ClientGuard {
  /**
   * Runs a task together with everything that it schedules: timers, callbacks and unawaited promises. An error that any
   * of them throws aborts the innermost work that it belongs to.
   */
  run(work: ClientWork, task: () => void | Promise<void>): void;
  /** Logs and counts a bug that the caller has caught and already responded to. */
  readonly onBug: (error: unknown) => void;
}
