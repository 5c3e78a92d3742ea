import { rmSync } from "node:fs";
import { basename } from "node:path";

/** The environment variable in which `kvorum dev` passes the cluster's directory to its members. */
export const DEV_FOLDER_VARIABLE = "KVORUM_DEV_FOLDER";
export const DEV_FOLDER_PREFIX = "kvorum-cluster-";

/**
 * Makes a member that `kvorum dev` started remove the cluster's data and exit if its parent process is killed. The
 * member's standard input is a pipe from the parent, and the kernel closes that pipe no matter how the parent exits.
 * Does nothing if `kvorum dev` did not start this process.
 */
export function exitWithParent(): void {
  const folder = process.env[DEV_FOLDER_VARIABLE];
  if (folder === undefined || !basename(folder).startsWith(DEV_FOLDER_PREFIX)) return;
  const cleanUpAndExit = (): void => {
    try {
      rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    } finally {
      process.kill(process.pid, "SIGKILL");
    }
  };
  // Unref the pipe, so that it does not keep the process alive if the member refuses to start.
  process.stdin.on("close", cleanUpAndExit).resume().unref();
}
