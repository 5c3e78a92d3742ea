import { must } from "../../lib/base/assert.ts";
import { Fifo } from "../../lib/base/fifo.ts";
import type { Index, NodeId } from "../../lib/base/ids.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { jointCommittedIndex, type JointConfig } from "./quorum-joint.ts";

/** The commit index at which the read with this context may be served. */
export interface ReadState {
  readonly index: Index;
  readonly context: Uint8Array;
}

/** A read that waits for a quorum to confirm the leader. */
export interface PendingRead {
  readonly request: Message;
  /** The highest possible commit index when the request arrived. The read must see all entries up to it. */
  readonly index: Index;
}

/** The limit on pending reads. Further reads are dropped, and the requester retries them. */
export const MAX_PENDING_READS = 4096;

const CONTEXT_BYTES = 8;

/**
 * Queues the reads of one term that wait for confirmation, in arrival order. A heartbeat's context is the number of
 * reads added so far, encoded as little-endian, as in etcd 3.7. The context must not be a read's own ID, because the
 * same ID can arrive twice. A late response to the first heartbeat would then confirm reads that began after the
 * response was sent.
 */
export class ReadQueue {
  readonly #waiting = new Fifo<PendingRead>();
  #count = 0;
  /** How many reads each member has confirmed. */
  readonly #confirmed = new Map<NodeId, number>();

  /** The heartbeat context that confirms all pending reads, or undefined if there are none. */
  get context(): Uint8Array | undefined {
    if (this.#waiting.length === 0) return undefined;
    const context = new Uint8Array(CONTEXT_BYTES);
    for (let i = 0, rest = this.#count; rest > 0; rest = Math.floor(rest / 256)) context[i++] = rest % 256;
    return context;
  }

  /** Adds a read and counts the leader's own confirmation. */
  add(leader: NodeId, read: PendingRead): void {
    if (this.#waiting.length >= MAX_PENDING_READS) return;
    this.#waiting.push(read);
    this.#confirmed.set(leader, ++this.#count);
  }

  /**
   * Records the context from a member's heartbeat response. Ignores a context that is malformed or counts more reads
   * than were added.
   */
  acknowledge(id: NodeId, context: Uint8Array): void {
    if (context.length !== CONTEXT_BYTES) return;
    const count = context.reduceRight((high, byte) => high * 256 + byte, 0);
    if (count <= this.#count && count > (this.#confirmed.get(id) ?? 0)) this.#confirmed.set(id, count);
  }

  /** Removes and returns the reads that a quorum has confirmed. */
  takeConfirmed(voters: JointConfig): readonly PendingRead[] {
    const confirmed = jointCommittedIndex(voters, (id) => this.#confirmed.get(id));
    const reads: PendingRead[] = [];
    while (this.#waiting.length > Math.max(0, this.#count - confirmed)) reads.push(must(this.#waiting.take()));
    return reads;
  }
}

/** Returns a read request's context, which is the data of the message's only entry. */
export function readContextOf(request: Message): Uint8Array {
  return must(request.entries[0]?.data, "a read request carries a context");
}
