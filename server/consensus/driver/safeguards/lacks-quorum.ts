import type { NodeId } from "../../../lib/base/ids.ts";
import { jointVoteResult, jointVoters } from "../../raft/quorum-joint.ts";
import type { RawNode } from "../../raft/raw-node.ts";

/**
 * Checks whether this member and the voters that pass `isSupporter` are too few to form a quorum. Also returns true if
 * the configuration has no voters.
 */
export function lacksQuorum(raft: Pick<RawNode, "status">, isSupporter: (id: NodeId) => boolean): boolean {
  const { id: selfId, configuration } = raft.status();
  const votes = new Map([...jointVoters(configuration)].map((id) => [id, id === selfId || isSupporter(id)]));
  return configuration.incoming.size === 0 || jointVoteResult(configuration, votes) === "lost";
}
