import { Violation } from "./history.ts";
import type { SimulatedMember } from "./simulated-member.ts";

/**
 * Checks whether all members in the leader's member list are running and have applied the leader's committed log. If
 * so, the result lists those members. If not, it gives the reason.
 */
export function getConvergenceStatus(allMembers: readonly SimulatedMember[]): {
  readonly isSettled: boolean;
  readonly reason: string;
  readonly members: readonly SimulatedMember[];
} {
  const leader = allMembers.find(({ node }) => node?.leadership.isLeader === true)?.node;
  if (!leader) return { isSettled: false, reason: "no leader", members: [] };
  const { commitIndex } = leader.raftStatus;
  const members: SimulatedMember[] = [];
  for (const { id, name, peerUrls } of leader.members.list()) {
    const member = allMembers.find((candidate) => candidate.id === id && candidate.isAlive);
    // Skip a member that was added but never got a machine, because it cannot have any data.
    if (!member && name === "" && !allMembers.some(({ peerUrl }) => peerUrls.includes(peerUrl))) continue;
    if (!member?.node) return { isSettled: false, reason: `${name || String(id)} is not running`, members };
    const { appliedIndex } = member.node.raftStatus;
    if (appliedIndex !== commitIndex) {
      const reason = `${member.name} has applied ${String(appliedIndex)} of ${String(commitIndex)}`;
      return { isSettled: false, reason, members };
    }
    members.push(member);
  }
  return { isSettled: true, reason: "", members };
}

/** Checks that all members are at the same revision and have the same HashKV at that revision. */
export async function checkMembersEqual(members: readonly SimulatedMember[]): Promise<void> {
  const states = await Promise.all(
    members.map(async ({ name, node }) => {
      if (!node) throw new Violation(`${name} has exited`);
      const { currentRevision, compactRevision } = node.machine.mvcc;
      const { hash } = await node.state.hashing.hashKv(currentRevision);
      return {
        name,
        text: `revision ${String(currentRevision)}, compacted ${String(compactRevision)}, hash ${String(hash)}`,
      };
    }),
  );
  const [first] = states;
  for (const { name, text } of states) {
    if (first && text !== first.text) throw new Violation(`${name} has ${text}; ${first.name} has ${first.text}`);
  }
}
