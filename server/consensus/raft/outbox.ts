import { assert } from "../../lib/base/assert.ts";
import { NO_NODE } from "../../lib/base/ids.ts";
import type { NodeId } from "../../lib/base/ids.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { makeMessage } from "./make-message.ts";
import type { MessageFields } from "./make-message.ts";
import type { RaftState } from "./raft-state.ts";

/**
 * Queues a message from this member. The term defaults to the current one. Votes and acknowledgments depend on durable
 * state (Raft thesis 3.8), so they wait until all currently unstable state is written. Rejections wait too, because
 * they may depend on the same state.
 */
export function send(raft: RaftState, fields: MessageFields): void {
  const message = makeMessage({ ...fields, from: raft.id, term: fields.term ?? raft.term });
  if (requiresDurableState(message.type)) {
    raft.messagesAfterAppend.push(message);
    return;
  }
  assert(message.to !== raft.id, "a member sends only votes and acknowledgments to itself");
  raft.messages.push(message);
}

/**
 * Forwards a request to the leader and keeps its original sender. A read carries no term. A proposal carries one only
 * if it is bound to that term.
 */
export function forward(raft: RaftState, message: Message, to: NodeId): void {
  const from = message.from === NO_NODE ? raft.id : message.from;
  const hasTerm =
    message.type === MessageType.TransferLeader || (message.type === MessageType.Prop && message.term !== 0);
  const term = hasTerm ? raft.term : 0;
  raft.messages.push({ ...message, to, from, term });
}

function requiresDurableState(type: MessageType): boolean {
  return type === MessageType.AppResp || type === MessageType.VoteResp || type === MessageType.PreVoteResp;
}
