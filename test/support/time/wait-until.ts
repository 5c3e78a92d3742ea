import { setTimeout as sleep } from "node:timers/promises";

/**
 * Polls until the callback returns a value other than undefined or false. On timeout it throws, with the callback's last error
 * as the cause.
 */
export async function waitUntil<T>(
  description: string,
  poll: () => Promise<T | undefined | false> | T | undefined | false,
  options: { readonly timeoutMs?: number; readonly everyMs?: number } = {},
): Promise<T> {
  const { timeoutMs = 60_000, everyMs = 50 } = options;
  const deadlineMs = performance.now() + timeoutMs;
  let lastError: unknown;
  do {
    try {
      const result = await poll();
      if (result !== undefined && result !== false) return result;
    } catch (error) {
      lastError = error;
    }
    await sleep(everyMs);
  } while (performance.now() < deadlineMs);
  throw new Error(`${description}: not within ${String(timeoutMs)} ms`, { cause: lastError });
}
