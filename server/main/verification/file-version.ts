import { stat } from "node:fs/promises";

/** Returns a text that changes when a file or a folder is written, replaced, created or removed. */
export async function fileVersion(path: string): Promise<string> {
  const stats = await stat(path).catch(() => undefined);
  return stats ? `${String(stats.ino)} ${String(stats.size)} ${String(stats.mtimeMs)}` : "missing";
}
