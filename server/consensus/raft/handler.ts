import type { Message, MessageType } from "../../lib/proto/raft-message.ts";
import type { RaftState } from "./raft-state.ts";

/** Handles messages of one type. */
export type Handler = (raft: RaftState, message: Message) => void;

/** A role's handlers by message type. The role ignores types that have no handler. */
export type Handlers = { readonly [Type in MessageType]?: Handler };
