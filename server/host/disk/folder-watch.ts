import { stat } from "node:fs/promises";
import type { Logger } from "../../ports/logger.ts";
import { after } from "../../timers/after.ts";

const POLL_INTERVAL_MS = 10_000;

/**
 * Polls the folders that this process writes to, and logs an error for as long as one is missing or has been replaced.
 * Writes to open files still succeed in that state, so nothing else would reveal it until the files are closed and
 * their data is lost.
 */
export async function watchFolders(
  folders: readonly string[],
  logger: Logger,
  intervalMs = POLL_INTERVAL_MS,
): Promise<void> {
  const initialIds = await Promise.all(folders.map(readFolderId));
  const check = async (): Promise<void> => {
    for (const [index, folder] of folders.entries()) {
      const currentId = await readFolderId(folder);
      if (currentId === "unknown" || currentId === initialIds[index]) continue;
      logger.error(
        "the data directory was removed or replaced while this member is running, so its writes will be lost " +
          'when it exits. Run "etcdctl snapshot save" now, then re-create this member',
        { folder },
      );
    }
    after(intervalMs, () => void check(), { keepsAlive: false });
  };
  after(intervalMs, () => void check(), { keepsAlive: false });
}

/**
 * Returns a folder's device and inode numbers, "gone" if the folder does not exist, or "unknown" after any other error.
 */
async function readFolderId(folder: string): Promise<string> {
  try {
    const { dev, ino } = await stat(folder, { bigint: true });
    return `${String(dev)}:${String(ino)}`;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ENOENT" ? "gone" : "unknown";
  }
}
