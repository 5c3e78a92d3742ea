import { NO_NODE } from "../../lib/base/ids.ts";
import type { Message, MessageType } from "../../lib/proto/raft-message.ts";
import type { NodeId } from "../../lib/base/ids.ts";

/** The fields to set in a message. The others get their zero values. */
export type MessageFields = { readonly type: MessageType; readonly to: NodeId } & {
  readonly [Field in keyof Message]?: Message[Field] | undefined;
};

const EMPTY: readonly never[] = [];

/** Creates a message with all fields in a fixed order, so that V8 sees a single object shape. */
export function makeMessage(fields: MessageFields): Message {
  return {
    type: fields.type,
    to: fields.to,
    from: fields.from ?? NO_NODE,
    term: fields.term ?? 0,
    logTerm: fields.logTerm ?? 0,
    index: fields.index ?? 0,
    entries: fields.entries ?? EMPTY,
    commit: fields.commit ?? 0,
    snapshot: fields.snapshot,
    reject: fields.reject ?? false,
    rejectHint: fields.rejectHint ?? 0,
    context: fields.context,
    vote: fields.vote ?? NO_NODE,
    responses: fields.responses ?? EMPTY,
  };
}
