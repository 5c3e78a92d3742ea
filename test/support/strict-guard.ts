import type { ClientGuard } from "../../server/ports/client-guard.ts";

const rethrow = (error: unknown): never => {
  throw error;
};

/** A guard that rethrows bugs, so that the test runner sees them. */
export const strictGuard: ClientGuard = {
  run: (_work, task) => void task()?.catch(rethrow),
  onBug: rethrow,
};

/** Returns a guard that records each bug in `bugs` and fails the work in which it occurred. */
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
