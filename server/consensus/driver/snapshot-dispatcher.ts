import type { NodeId } from "../../lib/base/ids.ts";
import { formatTermHistory } from "../../lib/base/term-history.ts";
import type { SnapshotClient } from "../../lib/ports/log.ts";
import type { Network } from "../../lib/ports/network.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { LogRetention } from "./log-retention.ts";

export interface SnapshotDispatcherOptions {
  readonly raft: Pick<RawNode, "status" | "reportSnapshot">;
  readonly retention: Pick<LogRetention, "hold" | "logBeginsAfter">;
  readonly network: Pick<Network, "sendSnapshot">;
  readonly client: Pick<SnapshotClient, "offerSnapshot">;
  /** Called after Raft has received input. */
  readonly onStepped: () => void;
}

/** Takes snapshots and sends them to followers that are too far behind. */
export class SnapshotDispatcher {
  readonly #options: SnapshotDispatcherOptions;
  /** The followers to which a snapshot is being sent. */
  readonly #inFlight = new Set<NodeId>();

  constructor(options: SnapshotDispatcherOptions) {
    this.#options = options;
  }

  /**
   * Sends a snapshot of the current state instead of the one in Raft's message, so that the follower has less to catch
   * up on. A transfer that began before an election is not restarted, because the log still holds all entries after
   * that snapshot. A follower that has requested the snapshot needs it although its log is complete.
   */
  async send(message: Message, { isRequested = false } = {}): Promise<void> {
    const { raft, retention, network, client, onStepped } = this.#options;
    const { to } = message;
    if (this.#inFlight.has(to)) return;
    this.#inFlight.add(to);
    const transfer = retention.hold(to);
    const finishTransfer = (): void => {
      this.#inFlight.delete(to);
      transfer.isSending = false;
    };
    const snapshot = await client.offerSnapshot(() => isRequested || !this.#hasCaughtUp(to), to);
    if (!snapshot) {
      finishTransfer();
      // If the follower still needs a snapshot, Raft requests another one when the follower next responds.
      raft.reportSnapshot(to, false);
      onStepped();
      return;
    }
    const { data, metadata, sizeBytes, terms } = snapshot;
    // etcd ignores the context of this message.
    const context = new TextEncoder().encode(formatTermHistory(terms));
    const release = async (): Promise<void> => {
      finishTransfer();
      await snapshot.release();
    };
    network.sendSnapshot(
      { ...message, index: retention.logBeginsAfter, context, snapshot: { data, metadata } },
      { sizeBytes, read: () => snapshot.read(), release },
    );
  }

  /** Checks whether the follower is replicating normally. Another leader's snapshot may have reached it first. */
  #hasCaughtUp(id: NodeId): boolean {
    return this.#options.raft.status().progress.get(id)?.state === "replicate";
  }
}
