import type { ConfOutcome } from "../../state/apply/outcome.ts";
import { hexId, NO_NODE, type NodeId, type Term } from "../../lib/base/ids.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { ConfState } from "../../lib/proto/raft-message.ts";

interface LeaderChange {
  readonly leader: NodeId;
  readonly previous: NodeId;
  readonly term: Term;
}

/** Logs the election or the loss of a leader. */
export function logLeader(logger: Logger, selfId: NodeId, { leader, previous, term }: LeaderChange): void {
  logger.info(leader === NO_NODE ? "lost leader" : "elected leader", {
    "local-member-id": hexId(selfId),
    leader: hexId(leader),
    previous: hexId(previous),
    term,
  });
}

/** Logs a change of the membership, with the configuration that results from it. */
export function logConfChange(logger: Logger, outcome: ConfOutcome, confState: ConfState): void {
  logger.info("applied a configuration change through raft", {
    index: outcome.index,
    voters: confState.voters.map(hexId),
    "voters-outgoing": confState.votersOutgoing.map(hexId),
    learners: confState.learners.map(hexId),
    ...(outcome.fault !== undefined && { refused: outcome.fault }),
  });
}
