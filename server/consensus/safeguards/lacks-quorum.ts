import type { NodeId } from "../../base/ids.ts";
import { jointVoteResult, jointVoters } from "../../raft/quorum-joint.ts";
import type { RawNode } from "../../raft/raw-node.ts";

/** Whether this member and those who are with it would lose a vote among the present voters; without voters nobody is with it. */
export function lacksQuorum(raft: Pick<RawNode, "status">, isSupporter: (id: NodeId) => boolean): boolean {
  const { id: selfId, configuration } = raft.status();
  const votes = new Map([...jointVoters(configuration)].map((id) => [id, id === selfId || isSupporter(id)]));
  return configuration.incoming.size === 0 || jointVoteResult(configuration, votes) === "lost";
}
