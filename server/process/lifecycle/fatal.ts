import { ExplainedError } from "../../lib/base/explained-error.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { ProcessGuard } from "../../lib/system/process-guard.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { RemovedError } from "./removed-error.ts";

/** The two ways to handle an unexpected failure. */
export interface FailureHandling {
  /** Exits the process, for example after a disk failure or a broken invariant of the replicated state. */
  readonly onFatal: (error: unknown) => void;
  /**
   * The error boundary for client connections and requests. It aborts only the affected work and keeps the process
   * running.
   */
  readonly guard: ProcessGuard;
}

/**
 * Installs the process's handlers for uncaught errors, and returns the handlers for errors that callers catch
 * themselves.
 */
export function handleFailures(logger: Logger): FailureHandling {
  const guard = new ProcessGuard(logger);
  const onFatal = (error: unknown): void => {
    exitWith(error, logger);
  };
  const onUncaught = (error: unknown): void => {
    if (!guard.failCurrentWork(error)) onFatal(error);
  };
  process.on("uncaughtException", onUncaught);
  process.on("unhandledRejection", onUncaught);
  return { onFatal, guard };
}

function exitWith(error: unknown, logger: Logger): void {
  const text = messageOf(error);
  if (error instanceof ExplainedError) logger.error(text, { error: text });
  else {
    const origin = error instanceof Error &&
      error.stack !== undefined && { stack: error.stack, cause: messageOf(error.cause) };
    logger.error("exiting after an unexpected error, caused by a bug or a system failure", { error: text, ...origin });
  }
  // Like etcd, a removed member exits with 0, so that a service manager does not restart it.
  process.exit(error instanceof RemovedError ? 0 : 1);
}
