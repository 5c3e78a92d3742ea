import { stat } from "node:fs/promises";
import type { Clock, Timer } from "../../lib/ports/clock.ts";

const POLL_INTERVAL_MS = 5000;

/** Calls `onChange` once, when a file or a folder has been written, replaced, created or removed. */
export async function onFileChange(clock: Clock, path: string, onChange: () => void): Promise<Timer> {
  const before = await fileVersion(path);
  const poll = async (): Promise<void> => {
    if ((await fileVersion(path)) !== before) return onChange();
    timer = clock.after(POLL_INTERVAL_MS, () => void poll());
  };
  let timer = clock.after(POLL_INTERVAL_MS, () => void poll());
  return { cancel: () => timer.cancel() };
}

async function fileVersion(path: string): Promise<string> {
  const stats = await stat(path).catch(() => undefined);
  return stats ? `${String(stats.ino)} ${String(stats.size)} ${String(stats.mtimeMs)}` : "missing";
}
