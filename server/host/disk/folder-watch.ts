import { stat } from "node:fs/promises";
import type { Logger } from "../../ports/logger.ts";
import { after } from "../../timers/after.ts";

const LOOK_MS = 10_000;

/**
 * Polls the folders that this process writes to, and logs an error for as long as one is missing or has been replaced.
 * Writes to open files still succeed in that state, so nothing else would reveal it until the files are closed and
 * their data is lost.
 */
export async function watchFolders(folders: readonly string[], logger: Logger, everyMs = LOOK_MS): Promise<void> {
  const known = await Promise.all(folders.map(identityOf));
  const look = async (): Promise<void> => {
    for (const [at, folder] of folders.entries()) {
      const found = await identityOf(folder);
      if (found === "unknown" || found === known[at]) continue;
      logger.error(
        "the data directory was removed or replaced while this member is running, so its writes will be lost " +
          'when it exits. Run "etcdctl snapshot save" now, then re-create this member',
        { folder },
      );
    }
    after(everyMs, () => void look(), { keepsAlive: false });
  };
  after(everyMs, () => void look(), { keepsAlive: false });
}

async function identityOf(folder: string): Promise<string> {
  try {
    const { dev, ino } = await stat(folder, { bigint: true });
    return `${String(dev)}:${String(ino)}`;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ENOENT" ? "gone" : "unknown";
  }
}
