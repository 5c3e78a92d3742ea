/** A connection, request or stream that the server handles for a client. */
export interface ClientWork {
  /** The name that identifies the connection, request or stream in log lines. */
  readonly name: string;
  /** Aborts the work after a bug, by sending an error response or closing the connection. */
  readonly fail: () => void;
}

/**
 * The error boundary around all code that serves clients. An unexpected error inside the boundary is logged with its
 * stack and counted in `kvorum_bugs_total`. It aborts only the affected connection, request or stream. The process
 * exits only for failures in Raft, the log, the store, or the code that applies entries.
 */
export interface ClientGuard {
  /**
   * Runs a task on behalf of `work`, together with everything that the task schedules: timers, callbacks and unawaited
   * promises. If any of them throws, `work` is aborted. If calls are nested, only the innermost work is aborted.
   */
  run(work: ClientWork, task: () => void | Promise<void>): void;
  /** Logs and counts a bug that the caller has caught and already responded to. */
  readonly onBug: (error: unknown) => void;
}
