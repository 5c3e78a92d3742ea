import { rmSync } from "node:fs";
import { basename } from "node:path";

/** The environment variable in which `kvorum dev` passes the cluster's directory to its members. */
export const DEV_FOLDER_VARIABLE = "KVORUM_DEV_FOLDER";
export const DEV_FOLDER_PREFIX = "kvorum-cluster-";

/**
 * Makes a member of `kvorum dev` remove the cluster's data and exit if its parent is killed. The member's standard input is
 * a pipe from the parent, which the kernel closes however the parent exits. Does nothing in any other member.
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
  // The pipe must not keep a member alive that has refused to start.
  process.stdin.on("close", cleanUpAndExit).resume().unref();
}
