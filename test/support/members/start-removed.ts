import { existsSync } from "node:fs";
import { join } from "node:path";
import { waitUntil } from "../time/wait-until.ts";
import type { ClusterMember } from "./cluster.ts";

/**
 * Starts members that were removed while they were down, and lets them meet only after each has a report of its removal.
 * They may campaign 200 ms after their start, and a leader would refute a report that arrives later.
 */
export async function startRemoved(members: readonly ClusterMember[]): Promise<void> {
  for (const member of members) {
    const marker = join(member.dataDir, "member", "removed.json");
    member.start();
    await waitUntil(`${member.name} has a report of its removal`, () => existsSync(marker) || undefined);
    member.signal("SIGSTOP");
  }
  for (const member of members) member.signal("SIGCONT");
}
