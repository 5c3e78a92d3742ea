import { linkSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "../cache-folder.ts";
import { pidIfRunning, processIdentity } from "./process-identity.ts";
import { pollUntil } from "./poll-until.ts";

/**
 * The time to wait for a lock. It is long enough for the slowest operation that holds one, which is the first build of
 * the image.
 */
const LOCK_TIMEOUT_MS = 600_000;

/**
 * Runs an action under a named lock that excludes this user's other processes. A lock whose owner has exited is
 * removed.
 */
export async function withFileLock<T>(name: string, action: () => Promise<T>): Promise<T> {
  const lock = join(cacheFolder(), `${name}.lock`);
  mkdirSync(cacheFolder(), { recursive: true });
  await pollUntil(`${name} is free (${lock})`, LOCK_TIMEOUT_MS, () => tryAcquire(lock));
  try {
    return await action();
  } finally {
    rmSync(lock, { force: true });
  }
}

/** Tries to acquire the lock. Creating a hard link is atomic, so the lock file always identifies its owner. */
function tryAcquire(lock: string): true | undefined {
  const tempFile = `${lock}.${String(process.pid)}`;
  writeFileSync(tempFile, processIdentity(process.pid) ?? "");
  try {
    linkSync(tempFile, lock);
    return true;
  } catch {
    if (pidIfRunning(readFileSync(lock, "utf8")) === undefined) rmSync(lock, { force: true });
    return undefined;
  } finally {
    rmSync(tempFile, { force: true });
  }
}
