import { concatBytes } from "#/server/lib/base/bytes.ts";
import type { Index, NodeId } from "#/server/lib/base/ids.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import type { ConfState, Entry, HardState, Message, Snapshot } from "#/server/lib/proto/raft-message.ts";
import { asConfChangeV2, confChangeOfEntry } from "#/server/consensus/raft/conf-change.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";
import type { RaftConfig } from "#/server/consensus/raft/raft-config.ts";
import { RawNode } from "#/server/consensus/raft/raw-node.ts";

/** A random source that returns a preset value, so that a script can set the election timeout. */
export class ScriptedRandom implements Random {
  next = 0;
  below(): number {
    return this.next;
  }
}

/** Storage whose snapshot is always the latest state of the application. */
class HistoryStorage extends MemoryStorage {
  readonly history: Snapshot[];
  constructor(history: Snapshot[]) {
    super();
    this.history = history;
  }
  override snapshot(): Snapshot {
    return this.history.at(-1)!;
  }
}

/**
 * A member in an interaction script, which is a test of etcd's Raft library in which several members exchange messages.
 * It holds a Raft node, its storage, the queues of pending append and apply work, and every past state of the
 * application.
 */
export class InteractionMember {
  readonly config: RaftConfig;
  readonly node: RawNode;
  readonly storage: MemoryStorage;
  readonly random = new ScriptedRandom();
  readonly appendWork: Message[] = [];
  readonly applyWork: Message[] = [];
  readonly #history: Snapshot[];

  constructor(id: NodeId, config: Omit<RaftConfig, "id" | "storage" | "random">, initialSnapshot: Snapshot) {
    this.#history = [initialSnapshot];
    this.storage = new HistoryStorage(this.#history);
    if (initialSnapshot.metadata.index > 0) this.storage.applySnapshot(initialSnapshot);
    this.config = { ...config, id, storage: this.storage, random: this.random };
    this.node = new RawNode(this.config);
  }

  /** The latest state of the application. */
  get snapshot(): Snapshot {
    return this.#history.at(-1)!;
  }

  write(hardState: HardState | undefined, entries: readonly Entry[], snapshot: Snapshot | undefined): void {
    if (hardState !== undefined) this.storage.setHardState(hardState);
    if (snapshot === undefined) this.storage.append(entries);
    else this.storage.applySnapshot(snapshot);
  }

  /** Applies entries. The simulated application appends the data of each entry to its state. */
  apply(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const change = confChangeOfEntry(entry);
      const last = this.snapshot;
      const confState = change === undefined ? last.metadata.confState : this.node.applyConfChange(change);
      this.#recordState(entry, confState, change === undefined ? entry.data : asConfChangeV2(change).context);
    }
  }

  #recordState(
    { index, term }: { index: Index; term: number },
    confState: ConfState,
    update: Uint8Array | undefined,
  ): void {
    const data = concatBytes([this.snapshot.data ?? new Uint8Array(), update ?? new Uint8Array()]);
    this.#history.push({ data, metadata: { index, term, confState } });
  }
}
