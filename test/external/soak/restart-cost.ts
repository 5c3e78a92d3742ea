import { readdirSync, readFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { processCpuSeconds, statFields } from "#/test/support/processes/process-stats.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

/**
 * Returns the CPU time that a lone member would need to start after a crash. It starts a copy of the data directory,
 * because a real restart would make the member young again.
 */
export async function restartCpuSeconds(member: ClusterMember): Promise<number> {
  const copy = await Cluster.create({ binary: serverBinary("kvorum"), size: 1 });
  try {
    member.signal("SIGSTOP");
    try {
      await waitUntil(`${member.name} pauses`, () => isPaused(member.pid) || undefined);
      await cp(member.dataDir, copy.member(0).dataDir, { recursive: true });
    } finally {
      member.signal("SIGCONT");
    }
    await copy.start();
    return processCpuSeconds(copy.member(0).pid);
  } finally {
    await copy.destroy();
  }
}

/** A thread completes its system call before it stops, and may change a file until then. */
function isPaused(pid: number): boolean {
  const tasks = `/proc/${String(pid)}/task`;
  return readdirSync(tasks).every((task) => statFields(readFileSync(`${tasks}/${task}/stat`, "utf8"))[0] === "T");
}
