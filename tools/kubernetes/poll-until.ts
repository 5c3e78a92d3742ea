const INTERVAL_MS = 100;

/** Asks again and again until there is an answer; says what it waited for, and the last error, when the time is over. */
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
  throw new Error(`waited ${String(timeoutMs / 1000)} s until ${description}, in vain`, { cause });
}
