import type { NodeId } from "../base/ids.ts";
import type { LogClient } from "../ports/log.ts";
import type { Network } from "../ports/network.ts";
import type { Message } from "../proto/raft-message.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { LogRetention } from "./log-retention.ts";

export interface SnapshotDispatcherOptions {
  readonly raft: Pick<RawNode, "status" | "reportSnapshot">;
  readonly log: Pick<MemoryStorage, "firstIndex">;
  readonly retention: Pick<LogRetention, "hold">;
  readonly network: Pick<Network, "sendSnapshot">;
  readonly client: Pick<LogClient, "offerSnapshot">;
  /** Raft was told something. */
  readonly onStepped: () => void;
}

/** The whole state on its way to followers that are too far behind. */
export class SnapshotDispatcher {
  readonly #options: SnapshotDispatcherOptions;
  /** Who is being sent a database. */
  readonly #inFlight = new Set<NodeId>();

  constructor(options: SnapshotDispatcherOptions) {
    this.#options = options;
  }

  /**
   * Sends the state as of now instead of what raft's message names: the follower has less to catch up with. One that has
   * been under way since before an election is enough: the log is whole from there on.
   */
  async send(message: Message): Promise<void> {
    const { raft, log, retention, network, client, onStepped } = this.#options;
    const { to } = message;
    if (this.#inFlight.has(to)) return;
    this.#inFlight.add(to);
    const transfer = retention.hold(to);
    const done = (): void => {
      this.#inFlight.delete(to);
      transfer.isSending = false;
    };
    const offered = await client.offerSnapshot(() => !this.#hasCaughtUp(to));
    if (!offered) {
      done();
      // Raft sends another one when it hears of the follower, if that still needs one.
      raft.reportSnapshot(to, false);
      onStepped();
      return;
    }
    const { data, metadata, sizeBytes } = offered;
    transfer.sizeBytes = sizeBytes;
    const release = async (): Promise<void> => {
      done();
      await offered.release();
    };
    network.sendSnapshot(
      { ...message, index: log.firstIndex() - 1, snapshot: { data, metadata } },
      { sizeBytes, read: () => offered.read(), release },
    );
  }

  /** Another leader's database may have arrived before ours. */
  #hasCaughtUp(id: NodeId): boolean {
    return this.#options.raft.status().progress.get(id)?.state === "replicate";
  }
}
