import type { ClientGuard } from "#/server/lib/ports/client-guard.ts";

const rethrow = (error: unknown): never => {
  throw error;
};

/**
 * A `ClientGuard` (the error boundary around work for clients) that rethrows every exception, so that the test runner
 * sees it.
 */
export const strictGuard: ClientGuard = {
  run: (_work, task) => void task()?.catch(rethrow),
  onBug: rethrow,
};

/**
 * Returns a guard that records each exception in `bugs`, and aborts the connection, request or stream in which it
 * occurred.
 */
export function recordingGuard(bugs: unknown[]): ClientGuard {
  const onBug = (error: unknown): void => void bugs.push(error);
  return {
    onBug,
    run(work, task) {
      const fail = (error: unknown): void => {
        onBug(error);
        work.fail();
      };
      try {
        task()?.catch(fail);
      } catch (error) {
        fail(error);
      }
    },
  };
}
