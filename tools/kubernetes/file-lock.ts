import { linkSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "../cache-folder.ts";
import { pidIfRunning, processIdentity } from "./process-identity.ts";
import { pollUntil } from "./poll-until.ts";

/** As long as the longest thing under a lock may take: a first build of the image. */
const LOCK_TIMEOUT_MS = 600_000;

/** Runs what only one process of this user may do at a time; a lock of a process that is gone does not count. */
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

/** A link is made whole or not at all, so that the lock never lacks its owner. */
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
