const INTERVAL_MS = 100;

/**
 * Calls `check` repeatedly until it returns a value other than undefined. On timeout, throws an error that includes the
 * description and has the last error as its cause.
 */
export async function pollUntil<T>(
  description: string,
  timeoutMs: number,
  check: () => T | undefined | Promise<T | undefined>,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  let cause: unknown;
  while (performance.now() < deadline) {
    try {
      const result = await check();
      if (result !== undefined) return result;
    } catch (error) {
      cause = error;
    }
    await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
  }
  throw new Error(`timed out after ${String(timeoutMs / 1000)} s waiting until ${description}`, { cause });
}
