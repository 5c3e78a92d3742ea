import type { NodeId } from "../../lib/base/ids.ts";
import type { Entry, HardState, Message, Snapshot } from "../../lib/proto/raft-message.ts";
import type { ReadState } from "./read-queue.ts";
import type { Role } from "./status.ts";

/** The volatile state of a member, which does not need to be persisted. */
export interface SoftState {
  readonly leader: NodeId;
  readonly role: Role;
}

/**
 * The work that the caller must perform for Raft.
 *
 * With asynchronous storage writes, all work is in `messages`, including the messages to the local targets. They may
 * all be sent at once. Otherwise, the caller must follow this order:
 *
 * 1. Write the snapshot, then the entries that follow it, then the hard state. Sync if `mustSync` is set.
 * 2. Send the messages.
 * 3. Apply the committed entries.
 * 4. Call `advance`.
 */
export interface Ready {
  /** Undefined unless it has changed. */
  readonly softState: SoftState | undefined;
  /** Undefined unless it has changed. */
  readonly hardState: HardState | undefined;
  readonly readStates: readonly ReadState[];
  /** The entries to write. They replace any stored entries from their first index on. */
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot | undefined;
  readonly committedEntries: readonly Entry[];
  readonly messages: readonly Message[];
  /**
   * Whether the write must be synced. It must be if the term or the vote has changed or there are new entries, because
   * votes and acknowledgments depend on them.
   */
  readonly mustSync: boolean;
}
