import type { NodeId } from "#/server/lib/base/ids.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { MessageType, type ConfState, type Entry, type Message } from "#/server/lib/proto/raft-message.ts";
import { confChangeOfEntry } from "#/server/consensus/raft/conf-change.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";
import type { RaftConfig } from "#/server/consensus/raft/raft-config.ts";
import { RawNode } from "#/server/consensus/raft/raw-node.ts";
import type { ReadState } from "#/server/consensus/raft/read-queue.ts";

/** Options that a test may change. */
export type GroupOptions = Partial<Omit<RaftConfig, "id" | "storage" | "random">>;

/**
 * A group of Raft nodes, whose storage is synchronous by default. Its network delivers messages in order, except to and
 * from members that are cut off.
 */
export class RawNodeGroup {
  readonly nodes = new Map<NodeId, RawNode>();
  readonly storages = new Map<NodeId, MemoryStorage>();
  readonly applied = new Map<NodeId, string[]>();
  readonly readStates = new Map<NodeId, ReadState[]>();
  readonly cutOff = new Set<NodeId>();
  /** With `asyncStorageWrites`, the members whose writes do not complete. */
  readonly stalledDisks = new Set<NodeId>();
  /** Called after a member has applied entries, and before it calls `advance` on its Raft node. */
  beforeApplied: (id: NodeId) => void = () => undefined;
  /** Returns true for the messages that the network should drop. */
  isDropped: (message: Message) => boolean = () => false;
  /** Every message that was sent. */
  readonly sent: Message[] = [];
  readonly #options: GroupOptions;
  #messages: Message[] = [];
  readonly #pendingWrites = new Map<NodeId, Message[]>();

  constructor(confState: Partial<ConfState> & { readonly voters: readonly NodeId[] }, options: GroupOptions = {}) {
    this.#options = options;
    const fullConfState = { learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false, ...confState };
    for (const id of new Set([...fullConfState.voters, ...fullConfState.votersOutgoing, ...fullConfState.learners])) {
      const storage = new MemoryStorage();
      storage.applySnapshot({ data: undefined, metadata: { index: 1, term: 1, confState: fullConfState } });
      storage.setHardState({ term: 1, vote: 0n, commit: 1 });
      this.storages.set(id, storage);
      this.restart(id);
      this.applied.set(id, []);
      this.readStates.set(id, []);
    }
  }

  node(id: NodeId): RawNode {
    return this.nodes.get(id)!;
  }

  /** Re-creates a member's node from its storage. Pending writes are lost. */
  restart(id: NodeId): RawNode {
    const storage = this.storages.get(id)!;
    this.#pendingWrites.set(id, []);
    this.nodes.set(id, new RawNode({ ...defaults, ...this.#options, id, storage, random: seededRandom(Number(id)) }));
    return this.node(id);
  }

  /** Makes a member campaign, and runs the group until it is idle. */
  elect(id: NodeId): RawNode {
    this.node(id).campaign();
    this.settle();
    return this.node(id);
  }

  /** Processes every Ready and delivers messages until the group is idle. */
  settle(): void {
    for (let isBusy = true; isBusy;) {
      isBusy = false;
      for (const [id, node] of this.nodes) {
        for (; node.hasReady(); isBusy = true) this.#processReady(id, node);
        if (this.#completeWrites(id, node)) isBusy = true;
      }
      const messages = this.#messages;
      this.#messages = [];
      for (const message of messages) {
        if (!this.cutOff.has(message.from) && !this.cutOff.has(message.to) && !this.isDropped(message))
          this.nodes.get(message.to)?.step(message);
        isBusy = true;
      }
    }
  }

  /** Ticks one member. */
  tick(id: NodeId, times: number): void {
    for (let i = 0; i < times; i++) this.node(id).tick();
  }

  #processReady(id: NodeId, node: RawNode): void {
    const ready = node.ready();
    this.readStates.get(id)!.push(...ready.readStates);
    if (this.#options.asyncStorageWrites) {
      for (const message of ready.messages) this.#route(id, node, message);
      return;
    }
    const storage = this.storages.get(id)!;
    if (ready.hardState !== undefined) storage.setHardState(ready.hardState);
    if (ready.snapshot !== undefined) storage.applySnapshot(ready.snapshot);
    storage.append(ready.entries);
    for (const message of ready.messages) this.#route(id, node, message);
    this.#apply(id, node, ready.committedEntries);
    node.advance();
  }

  #route(id: NodeId, node: RawNode, message: Message): void {
    if (message.type === MessageType.StorageAppend) this.#pendingWrites.get(id)!.push(message);
    else if (message.type === MessageType.StorageApply) {
      this.#apply(id, node, message.entries);
      for (const response of message.responses) node.step(response);
    } else if (message.to === id) node.step(message);
    else {
      this.#messages.push(message);
      this.sent.push(message);
    }
  }

  /** Returns true if there were writes to complete. */
  #completeWrites(id: NodeId, node: RawNode): boolean {
    const writes = this.stalledDisks.has(id) ? [] : this.#pendingWrites.get(id)!.splice(0);
    const storage = this.storages.get(id)!;
    for (const { term, vote, commit, snapshot, entries, responses } of writes) {
      if (term !== 0) storage.setHardState({ term, vote, commit });
      if (snapshot !== undefined) storage.applySnapshot(snapshot);
      storage.append(entries);
      for (const response of responses) this.#route(id, node, response);
    }
    return writes.length > 0;
  }

  #apply(id: NodeId, node: RawNode, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const change = confChangeOfEntry(entry);
      if (change !== undefined) node.applyConfChange(change);
      else if (entry.data !== undefined) this.applied.get(id)!.push(new TextDecoder().decode(entry.data));
    }
    if (entries.length > 0) this.beforeApplied(id);
  }
}

/** Encodes a string as bytes, for proposals and read contexts. */
export function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

const defaults: Omit<RaftConfig, "id" | "storage" | "random"> = {
  electionTicks: 10,
  heartbeatTicks: 1,
  applied: 1,
  asyncStorageWrites: false,
  maxSizePerMessage: Infinity,
  maxCommittedSizePerReady: 0,
  maxUncommittedEntriesSize: 0,
  maxInflightMessages: 256,
  maxInflightBytes: 0,
  checkQuorum: true,
  preVote: true,
  readOnly: "safe",
  disableProposalForwarding: false,
  disableConfChangeValidation: false,
  stepDownOnRemoval: false,
};
