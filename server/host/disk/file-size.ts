import { stat } from "node:fs/promises";

/** Returns a file's size, or 0 if it is gone. LevelDB can delete files at any time. */
export async function fileSize(file: string): Promise<number> {
  const stats = await stat(file).catch(() => undefined);
  return stats?.size ?? 0;
}
