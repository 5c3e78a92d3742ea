import { ScanAbortedError } from "../../../storage/backend/scan-aborted-error.ts";
import { must } from "../../../lib/base/assert.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { AppliedIndex } from "../applied-index.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import { isUnreadable } from "../../../lib/ports/damage-error.ts";
import { DiskError } from "../../../lib/ports/disk-error.ts";
import type { Log, SnapshotClient, OfferedSnapshot, ReceivedSnapshot } from "../../../lib/ports/log.ts";
import type { SnapshotBody } from "../../../lib/ports/network.ts";
import { pause } from "../../../lib/ports/pause.ts";
import type { Snapshot } from "../../../lib/proto/raft-message.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { ApplyQueue } from "../apply-queue.ts";
import type { Compactor } from "../store/compactor.ts";
import type { LocalSnapshotter } from "./local-snapshotter.ts";
import type { NodeStats } from "../node-stats.ts";
import type { SnapshotInstaller } from "./snapshot-installer.ts";
import type { SnapshotSource, TakenSnapshot } from "./snapshot-source.ts";
import type { StoreFlusher } from "../store/store-flusher.ts";
import type { Watchers } from "../store/watchers.ts";
import type { NodeId } from "../../../lib/base/ids.ts";

/**
 * How long a follower waits before it reports that it has no free space for a snapshot. This is shorter than the
 * leader's own timeout.
 */
const DISK_FULL_DELAY_MS = 10_000;
/** The time between two attempts to take a snapshot of damaged data. */
const UNREADABLE_DELAY_MS = 1000;
/** From this share of the quota on, compactions take precedence over a snapshot for the standby. */
const YIELD_QUOTA_SHARE = 0.8;
const QUOTA_POLL_MS = 1000;

/** The components that take part in a snapshot transfer, or that must pause for one. */
export interface SnapshotComponents {
  readonly applied: AppliedIndex;
  readonly localSnapshotter: LocalSnapshotter;
  readonly snapshots: SnapshotSource;
  readonly installer: SnapshotInstaller;
  readonly flusher: StoreFlusher;
  readonly watchers: Watchers;
  readonly compactor: Compactor;
  readonly stats: NodeStats;
}

export interface SnapshotTransferOptions {
  readonly state: SnapshotComponents;
  readonly replica: Replica;
  readonly clock: Clock;
  /** A getter, because the log is created later. */
  readonly log: () => Pick<Log, "addMember" | "removeMember">;
  readonly applyQueue: ApplyQueue;
  /** Called when a snapshot has replaced the replicated state. */
  readonly onInstalled: () => void;
  /** Called when this member cannot read a snapshot that a follower needs. */
  readonly onUnreadable: () => void;
  /** Called when the disk fails. The process must exit. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * The state machine's side of Raft's snapshot transfer. On a leader it provides snapshots for followers. On a follower
 * it receives the leader's snapshot and replaces the local state with it.
 */
export class SnapshotTransfer implements SnapshotClient {
  readonly #options: SnapshotTransferOptions;

  constructor(options: SnapshotTransferOptions) {
    this.#options = options;
  }

  async offerSnapshot(isWanted: () => boolean, to: NodeId): Promise<OfferedSnapshot | undefined> {
    try {
      const snapshot = await this.#options.state.snapshots.take(isWanted);
      const { index, term, confState } = snapshot.position;
      return {
        ...snapshot,
        read: () => this.#read(snapshot),
        ...(this.#options.replica.machine.membership.isStandby(to) && this.#yieldNearQuota(snapshot)),
        terms: this.#options.replica.machine.terms.upTo(index),
        metadata: { index, term, confState: must(confState, "the applied state includes a Raft configuration") },
      };
    } catch (error) {
      if (error instanceof ScanAbortedError || isCanceled(error)) return undefined;
      if (!isUnreadable(error)) throw error;
      await this.#onUnreadable();
      return undefined;
    }
  }

  /** A transfer holds up compactions, and a slow link to the standby must not make the primary reach its quota. */
  #yieldNearQuota(snapshot: TakenSnapshot): Pick<SnapshotBody, "release"> {
    const { clock, replica } = this.#options;
    const timer = clock.every(QUOTA_POLL_MS, () => {
      if (replica.machine.quota.usedShare >= YIELD_QUOTA_SHARE) snapshot.unpin();
    });
    return {
      release: () => {
        timer.cancel();
        return snapshot.release();
      },
    };
  }

  async *#read(snapshot: SnapshotBody): AsyncGenerator<Uint8Array> {
    try {
      yield* snapshot.read();
    } catch (error) {
      if (isUnreadable(error)) await this.#onUnreadable();
      throw error;
    }
  }

  /** The failure is delayed, because Raft asks for the next snapshot at once. */
  #onUnreadable(): Promise<void> {
    this.#options.onUnreadable();
    return pause(this.#options.clock, UNREADABLE_DELAY_MS);
  }

  async receiveSnapshot(
    metadata: ReceivedSnapshot,
    body: AsyncIterable<Uint8Array>,
    onProgress?: () => void,
  ): Promise<string> {
    const { state, replica, clock, onFailure } = this.#options;
    await state.installer.discardObsolete(replica.machine.consistentIndex);
    return state.installer.receive(metadata, body, onProgress).catch(async (error: unknown) => {
      // Without free space, this member stays behind until space is available. The leader resends the snapshot when it
      // receives the error.
      if (error instanceof DiskError && error.isFull) await pause(clock, DISK_FULL_DELAY_MS);
      else if (error instanceof DiskError) onFailure(error);
      throw error;
    });
  }

  keepSnapshot(index: number, store: string): void {
    const { state, onFailure } = this.#options;
    state.installer.accept(index, store);
    // If Raft never installs the snapshot, its store and its key index must not remain. The wait fails at shutdown.
    state.applied
      .waitFor(index)
      .then(
        () => state.installer.discardObsolete(index),
        () => undefined,
      )
      .catch(onFailure);
  }

  dropSnapshot(store: string): Promise<void> {
    return this.#options.state.installer.discard(store);
  }

  /** Installs a received snapshot. Nothing is applied or flushed while the state is replaced. */
  async installSnapshot(snapshot: Snapshot, onReplaced?: () => void): Promise<void> {
    const { state, replica, applyQueue, onInstalled } = this.#options;
    const { flusher, installer, applied, localSnapshotter, watchers, compactor } = state;
    const { consensus } = state.stats;
    await applyQueue.pauseWhenIdle();
    // The record that a requested snapshot was to replace may have arrived after all.
    if (applied.value >= snapshot.metadata.index) return applyQueue.resume();
    consensus.snapshotsInstalling++;
    await flusher.flush();
    const previousRevision = replica.machine.mvcc.currentRevision;
    await flusher.runWithoutFlushing(() => installer.install(snapshot, replica));
    applied.advanceTo(snapshot.metadata.index);
    localSnapshotter.onInstalled(snapshot.metadata.index);
    this.#syncMembersToLog();
    watchers.onReplicaReplaced(previousRevision);
    onReplaced?.();
    onInstalled();
    compactor.start();
    applyQueue.resume();
    consensus.snapshotsInstalling--;
  }

  #syncMembersToLog(): void {
    const { replica, log } = this.#options;
    const { membership } = replica.machine;
    for (const member of membership.members) log().addMember(member);
    for (const id of membership.removedIds) log().removeMember(id);
  }
}

function isCanceled(error: unknown): boolean {
  return error instanceof DomainError && error.fault === "canceled";
}
