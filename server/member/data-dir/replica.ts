import type { StateMachine } from "../../state/apply/state-machine.ts";
import type { Store } from "../../storage/backend/store.ts";
import type { ConfState } from "../../lib/proto/raft-message.ts";

/**
 * The replicated state of this member: the in-memory state machine and its store. Both are replaced together when a
 * snapshot from the leader is installed, so do not keep a reference to either across an await.
 */
export interface Replica {
  machine: StateMachine;
  store: Store;
  /** The path of the store's folder. */
  storeFolder: string;
  /** Raft's configuration as of the last applied entry. */
  confState: ConfState;
}
