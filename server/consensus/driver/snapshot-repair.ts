import { equalBytes } from "../../lib/base/bytes.ts";
import { NO_NODE, type NodeId } from "../../lib/base/ids.ts";
import type { LogClient } from "../../lib/ports/log.ts";
import { MessageType, type Message, type Snapshot } from "../../lib/proto/raft-message.ts";
import { makeMessage } from "../raft/make-message.ts";
import type { RawNode } from "../raft/raw-node.ts";

/** Marks a request for a snapshot. */
const REQUEST_CONTEXT = new TextEncoder().encode("SnapshotRequest");
/** The election timeouts before the first request, in which a peer may still send the record. Each request doubles them. */
const FIRST_DELAY_TIMEOUTS = 2;
const MAX_DELAY_TIMEOUTS = 64;

export interface SnapshotRepairOptions {
  readonly selfId: NodeId;
  readonly electionTicks: number;
  readonly raft: Pick<RawNode, "basicStatus" | "termAt" | "isInstallingSnapshot">;
  readonly client: Pick<LogClient, "blockedAt">;
  readonly send: (message: Message) => void;
  /** Sends a snapshot, although the follower's log needs none. */
  readonly sendSnapshot: (message: Message) => void;
  /** Replaces the state with a snapshot whose last entry is in the log. Resolves when that is done. */
  readonly install: (snapshot: Snapshot) => Promise<void>;
  /** Transfers leadership to another voter. */
  readonly resign: () => void;
}

/**
 * Moves a member past an entry that it cannot apply, because no peer has a record that the member has lost.
 *
 * Raft sends no snapshot to a follower whose log is complete, so the member requests one. It keeps acknowledging entries
 * meanwhile, because a quorum may need it. The snapshot therefore replaces only the state, and the log stays.
 */
export class SnapshotRepair {
  readonly #options: SnapshotRepairOptions;
  #delayTimeouts = FIRST_DELAY_TIMEOUTS;
  #waitedTicks = 0;
  #transfers = 0;
  #isInstalling = false;

  constructor(options: SnapshotRepairOptions) {
    this.#options = options;
  }

  tick(): void {
    const { selfId, electionTicks, raft, client, send, resign } = this.#options;
    const index = client.blockedAt();
    if (index === undefined) {
      this.#delayTimeouts = FIRST_DELAY_TIMEOUTS;
      this.#waitedTicks = 0;
      return;
    }
    const { leader, term } = raft.basicStatus();
    if (leader === NO_NODE || this.#transfers > 0 || this.#isInstalling || raft.isInstallingSnapshot) return;
    if (++this.#waitedTicks < this.#delayTimeouts * electionTicks) return;
    this.#waitedTicks = 0;
    this.#delayTimeouts = Math.min(2 * this.#delayTimeouts, MAX_DELAY_TIMEOUTS);
    if (leader === selfId) return resign();
    // To etcd, this is the rejection of an append at index 0, which it ignores as stale.
    const request = { type: MessageType.AppResp, reject: true, rejectHint: index, context: REQUEST_CONTEXT };
    send(makeMessage({ ...request, from: selfId, to: leader, term }));
  }

  /** Handles a message if it requests a snapshot, and returns whether it does. */
  tryHandleRequest({ type, from, term, rejectHint, context }: Message): boolean {
    if (type !== MessageType.AppResp || !context || !equalBytes(context, REQUEST_CONTEXT)) return false;
    const { selfId, raft, sendSnapshot } = this.#options;
    const status = raft.basicStatus();
    if (status.role === "leader" && status.term === term && status.applied >= rejectHint)
      sendSnapshot(makeMessage({ type: MessageType.Snap, from: selfId, to: from, term }));
    return true;
  }

  /** Tracks an incoming snapshot, during which no other is requested. */
  watchTransfer(transfer: Promise<void>): Promise<void> {
    this.#transfers++;
    return transfer.finally(() => this.#transfers--);
  }

  /** Checks whether a snapshot that Raft has handled, and has not restored, is to replace the state. */
  accepts({ metadata: { index, term } }: Snapshot): boolean {
    const { raft, client } = this.#options;
    const { role, commit } = raft.basicStatus();
    if (this.#isInstalling || raft.isInstallingSnapshot || role !== "follower") return false;
    return index >= (client.blockedAt() ?? Infinity) && index <= commit && raft.termAt(index) === term;
  }

  /** Installs a snapshot that `accepts` has just accepted. */
  install(snapshot: Snapshot): void {
    this.#isInstalling = true;
    void this.#options.install(snapshot).then(() => (this.#isInstalling = false));
  }
}
