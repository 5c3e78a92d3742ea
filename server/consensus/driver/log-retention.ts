import { hexId, type Index, type NodeId } from "../../lib/base/ids.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import type { Wal } from "../../storage/wal/wal.ts";
import type { LogBacklog } from "./log-backlog.ts";

const MIB = 1024 * 1024;
/** How long a hold lasts after its member has caught up or disconnected (etcd's releaseDelayAfterSnapshot). */
const RELEASE_DELAY_MS = 30_000;
/** A smaller snapshot takes about a second, so it is always cheap enough. */
const MIN_SNAPSHOT_BYTES = 32 * MIB;
/** Replaying a byte of the log costs more than importing one, so the log may have only this share of a snapshot's size. */
const LOG_SHARE = 1 / 2;
/** A snapshot's receiver may need this much of the log, or the snapshot's size if that is larger. */
const MIN_HELD_BYTES = 1024 * MIB;
/** Retained segments leave this much of the disk free, and at least as much as they take. */
const MIN_FREE_BYTES = 256 * MIB;
const MEASURE_INTERVAL_MS = 1000;

/** The sizes that limit the retention. */
export interface RetentionSpace {
  /** Returns the approximate size of a snapshot of the current state. */
  readonly snapshotBytes: () => number;
  /** Returns the free space on the WAL's file system. */
  readonly freeBytes: () => Promise<number>;
}

/** What this member knows about another one. */
export interface PeerPosition {
  readonly id: NodeId;
  /** An entry that the member's log is known to reach, or 0. It may be from before this process started. */
  readonly index: Index;
  /** Whether the member is known to need entries that precede the in-memory log. */
  readonly isBehind: boolean;
  readonly isConnected: boolean;
}

export interface LogRetentionOptions extends RetentionSpace {
  readonly log: Pick<MemoryStorage, "firstIndex" | "snapshot">;
  readonly wal: Pick<Wal, "sizeFrom" | "retainedBytes" | "dropRetained">;
  readonly backlog: Pick<LogBacklog, "beginAfter" | "firstIndex">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly peers: () => readonly PeerPosition[];
}

/** The state of a snapshot transfer for which entries are retained. The sender of the snapshot keeps it up to date. */
export interface HeldTransfer {
  isSending: boolean;
}

/** Keeps the entries that a member will need after the snapshot that it receives. */
interface Hold extends HeldTransfer {
  readonly after: Index;
  /** Whether this member has sent the snapshot. */
  isOwn: boolean;
  lastNeededAtMs: number;
}

/**
 * Decides how much of the WAL stays on disk for other members. Every member does so for every other one, so the entries
 * survive a restart and a change of the leader. Each member is judged alone, so one that is too far behind costs no
 * other its entries.
 *
 * A member that is behind keeps its entries as long as they are cheaper than a snapshot. A member that receives a
 * snapshot has a hold with a higher limit, because it would otherwise need another one, and might never catch up.
 */
export class LogRetention {
  readonly #options: LogRetentionOptions;
  readonly #holds = new Map<NodeId, Hold>();
  /** Where each ended hold began. A member can leave before it has reported the position that its snapshot gave it. */
  readonly #heldAfter = new Map<NodeId, Index>();
  /** The members that retained segments serve, so that their loss is logged once. */
  #served = new Set<NodeId>();
  #maxRetainedBytes = Infinity;
  #measuredMs = -Infinity;
  #isTrimming = false;

  constructor(options: LogRetentionOptions) {
    this.#options = options;
  }

  /** The entry after which Raft's log begins, including the backlog. */
  get logBeginsAfter(): Index {
    return (this.#options.backlog.firstIndex ?? this.#options.log.firstIndex()) - 1;
  }

  /** The last entry that every other member is known to have. Infinity if there is no other member. */
  get sharedIndex(): Index {
    return Math.min(...this.#options.peers().map(({ index }) => index));
  }

  /** Checks whether a follower reads from the backlog or has just got a snapshot. `next` is the entry that it needs. */
  isCatchingUp(id: NodeId, next: Index): boolean {
    return next < this.#options.log.firstIndex() || this.#holds.get(id)?.isOwn === true;
  }

  /** Creates a hold for a follower, just before a snapshot is taken for it. */
  hold(id: NodeId): HeldTransfer {
    // An earlier leader's snapshot may still be arriving.
    const earlier = this.#holds.get(id);
    const hold = earlier?.isOwn === false ? earlier : this.#createHold(id);
    return Object.assign(hold, { isOwn: true, isSending: true });
  }

  /** Returns the first entry that any member needs from the WAL, or Infinity. Also adjusts the backlog to that. */
  findFirstNeeded(): Index {
    const { peers, backlog } = this.#options;
    const positions = peers();
    for (const byMember of [this.#holds, this.#heldAfter])
      for (const id of byMember.keys()) if (!positions.some((peer) => peer.id === id)) byMember.delete(id);
    const served = new Set<NodeId>();
    const first = Math.min(...positions.map((peer) => this.#firstNeededBy(peer, served)));
    this.#served = served;
    backlog.beginAfter(first);
    return first;
  }

  /** Deletes the segments that no member needs any more, or that no longer fit. */
  tick(): void {
    const { wal, logger } = this.#options;
    this.findFirstNeeded();
    if (wal.retainedBytes === 0) this.#maxRetainedBytes = Infinity;
    if (wal.retainedBytes === 0 || this.#isTrimming) return;
    this.#isTrimming = true;
    void this.#trim()
      .catch((error: unknown) => logger.warn("failed to delete retained WAL segments", { error: messageOf(error) }))
      .finally(() => (this.#isTrimming = false));
  }

  async #trim(): Promise<void> {
    const { wal, clock, freeBytes } = this.#options;
    if (clock.monotonicMs() >= this.#measuredMs + MEASURE_INTERVAL_MS) {
      this.#measuredMs = clock.monotonicMs();
      const availableBytes = wal.retainedBytes + (await freeBytes());
      this.#maxRetainedBytes = Math.max(0, Math.min(availableBytes / 2, availableBytes - MIN_FREE_BYTES));
    }
    await wal.dropRetained(this.findFirstNeeded());
  }

  /** The first needed entry is the last that the member has, because an append names that entry's term. */
  #firstNeededBy(peer: PeerPosition, served: Set<NodeId>): Index {
    const { wal, logger, snapshotBytes } = this.#options;
    const hold = this.#currentHold(peer);
    const first = Math.max(peer.index, hold?.after ?? this.#heldAfter.get(peer.id) ?? 0);
    const absentBytes = snapshotBytes() < MIN_SNAPSHOT_BYTES ? 0 : snapshotBytes() * LOG_SHARE;
    const maxBytes = hold ? Math.max(MIN_HELD_BYTES, snapshotBytes()) : absentBytes;
    const size = maxBytes > 0 && (first > 0 || hold) ? wal.sizeFrom(first) : undefined;
    if (size && size.bytes <= maxBytes && size.retainedBytes <= this.#maxRetainedBytes) {
      // The report of a connected member lags, so it may only seem to be behind.
      if (size.retainedBytes > 0 && (!peer.isConnected || hold?.isOwn === true)) served.add(peer.id);
      return first;
    }
    if (this.#served.has(peer.id)) {
      const reason = size && size.bytes <= maxBytes ? "the disk is too full" : "a snapshot is cheaper";
      logger.warn("stopped retaining the log for a member, which will get a snapshot", {
        "remote-peer-id": hexId(peer.id),
        reason,
      });
    }
    this.#holds.delete(peer.id);
    this.#heldAfter.delete(peer.id);
    // The leader is about to send a snapshot, which may outlast its leadership.
    return peer.isConnected && peer.isBehind && absentBytes > 0 ? this.#createHold(peer.id).after : Infinity;
  }

  #currentHold({ id, isConnected, isBehind }: PeerPosition): Hold | undefined {
    const { clock } = this.#options;
    const hold = this.#holds.get(id);
    if (!hold) return undefined;
    const nowMs = clock.monotonicMs();
    if (hold.isSending || (isConnected && isBehind)) hold.lastNeededAtMs = nowMs;
    else if (nowMs - hold.lastNeededAtMs >= RELEASE_DELAY_MS) {
      this.#holds.delete(id);
      this.#heldAfter.set(id, hold.after);
    }
    return this.#holds.get(id);
  }

  #createHold(id: NodeId): Hold {
    const { log, clock } = this.#options;
    const after = log.snapshot().metadata.index;
    const hold = { after, isOwn: false, isSending: false, lastNeededAtMs: clock.monotonicMs() };
    this.#holds.set(id, hold);
    return hold;
  }
}
