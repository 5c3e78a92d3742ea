import { onTestFinished } from "vitest";
import { Log } from "#/server/consensus/raft/log.ts";

/** Plants a bug until the test ends: every leader assumes that no follower has committed more than it has. */
export function ignoreAnnouncements(): void {
  const { committed, possibleCommit } = Object.getOwnPropertyDescriptors(Log.prototype);
  Object.defineProperty(Log.prototype, "possibleCommit", committed);
  onTestFinished(() => void Object.defineProperty(Log.prototype, "possibleCommit", possibleCommit));
}
