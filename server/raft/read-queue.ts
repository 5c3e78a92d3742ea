import { must } from "../base/assert.ts";
import { Fifo } from "../base/fifo.ts";
import type { Index, NodeId } from "../base/ids.ts";
import type { Message } from "../proto/raft-message.ts";
import { jointCommittedIndex, type JointConfig } from "./quorum-joint.ts";

/** The commit index at which a read that was asked for with this context may be served. */
export interface ReadState {
  readonly index: Index;
  readonly context: Uint8Array;
}

/** A read that waits for a quorum to confirm the leader. */
export interface PendingRead {
  readonly request: Message;
  /** The commit index when the request came: what the read has to see. */
  readonly index: Index;
}

/** Reads beyond this many are dropped; who asked asks again. */
export const MAX_PENDING_READS = 4096;

const CONTEXT_BYTES = 8;

/**
 * The reads of one term that wait for confirmation, in the order in which they came. A heartbeat's context is how many there have been,
 * little-endian, as in etcd 3.7. It must not be a read's own id: an id may come twice, and a late answer to the first heartbeat would then
 * confirm reads that began after it was given.
 */
export class ReadQueue {
  readonly #waiting = new Fifo<PendingRead>();
  #count = 0;
  /** How many reads each member has confirmed. */
  readonly #confirmed = new Map<NodeId, number>();

  /** What heartbeats carry to have all reads confirmed that wait; undefined if none does. */
  get context(): Uint8Array | undefined {
    if (this.#waiting.length === 0) return undefined;
    const context = new Uint8Array(CONTEXT_BYTES);
    for (let i = 0, rest = this.#count; rest > 0; rest = Math.floor(rest / 256)) context[i++] = rest % 256;
    return context;
  }

  /** Adds a read, which the leader confirms itself. */
  add(leader: NodeId, read: PendingRead): void {
    if (this.#waiting.length >= MAX_PENDING_READS) return;
    this.#waiting.push(read);
    this.#confirmed.set(leader, ++this.#count);
  }

  /** A member has given back the context of a heartbeat. One that no heartbeat had is passed over. */
  acknowledge(id: NodeId, context: Uint8Array): void {
    if (context.length !== CONTEXT_BYTES) return;
    const count = context.reduceRight((high, byte) => high * 256 + byte, 0);
    if (count <= this.#count && count > (this.#confirmed.get(id) ?? 0)) this.#confirmed.set(id, count);
  }

  /** Takes out the reads that a quorum has confirmed. */
  takeConfirmed(voters: JointConfig): readonly PendingRead[] {
    const confirmed = jointCommittedIndex(voters, (id) => this.#confirmed.get(id));
    const reads: PendingRead[] = [];
    while (this.#waiting.length > Math.max(0, this.#count - confirmed)) reads.push(must(this.#waiting.take()));
    return reads;
  }
}

/** The context with which a read was asked for: it travels as the data of the message's only entry. */
export function readContextOf(request: Message): Uint8Array {
  return must(request.entries[0]?.data, "a read request carries a context");
}
