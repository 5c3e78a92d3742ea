import { readdirSync } from "node:fs";
import { constants, setPriority } from "node:os";

/**
 * Gives all threads of a process the highest scheduling priority, so that a member's event-loop delay reflects only
 * that member. Otherwise the delay would depend on how the test's members, proxy and clients share the cores, although
 * each would have its own machine in production. As in production, all threads of the process have equal priority.
 *
 * This needs root. Without root, the function only prints a notice.
 */
export function raisePriority(pid: number): void {
  try {
    const threads = readdirSync(`/proc/${String(pid)}/task`);
    for (const thread of threads) setPriority(Number(thread), constants.priority.PRIORITY_HIGHEST);
    console.log(`process ${String(pid)} has the highest priority on this machine`);
  } catch (error) {
    console.log(`the member shares the machine's cores with all other processes: ${(error as Error).message}`);
  }
}
