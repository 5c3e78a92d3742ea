import type { SimulatedMembers } from "./simulated-members.ts";

/** Checks whether `history` has every write of `part`, in the same places. */
export const includesHistory = (history, part = []) => part.every((write, index) => history[index] === write);

/**
 * Copies the acknowledged writes to the members that hear from a leader. A member of the standby whose primary has come
 * back from older volumes follows it, or finds that it has writes that the primary lacks. If that primary has never
 * heard of the member, the member notices nothing. Returns a description of such an event.
 */
export function replicate(members: SimulatedMembers): string | undefined {
  for (const process of members.processes.values()) {
    const { disk, podName } = process;
    const raft = members.raftOf(process);
    if (!raft?.find(disk.memberId)) continue;
    if (raft.serves(disk.memberId))
      Object.assign(disk, { history: raft.history, unappliedWrites: 0, logTerm: raft.term });
    if (raft.isServing || raft.isCut || disk.isDiverged || !raft.find(disk.memberId).isStandby) continue;
    const copy = members.allRafts.find((other) => other.clusterId === raft.clusterId && other.isServing);
    if (!copy || !(copy.find(disk.memberId) || copy.removed.includes(disk.memberId))) continue;
    if (includesHistory(copy.history, disk.history)) disk.raft = copy;
    else disk.isDiverged = true;
    return `${podName} ${disk.isDiverged ? "finds a divergence" : "follows the primary's older copy"}`;
  }
  return undefined;
}
