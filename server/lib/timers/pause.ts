import { after } from "./after.ts";

/** Resolves after a delay of any length. The wait keeps the process alive unless `keepsAlive` is false. */
export function pause(delayMs: number, options?: { readonly keepsAlive?: boolean }): Promise<void> {
  return new Promise((resolve) => {
    after(delayMs, resolve, options);
  });
}
