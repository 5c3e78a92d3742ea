import { DomainError } from "../../base/domain-error.ts";
import { NO_NODE, type NodeId } from "../../base/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Log } from "../../ports/log.ts";
import { pause } from "../../ports/pause.ts";
import type { Leadership } from "../leadership.ts";

/** How often it is looked whether a leader elsewhere has handed over. */
const POLL_MS = 20;

/** What matters here of a member. */
export interface Candidate {
  readonly id: NodeId;
  readonly isLearner: boolean;
  /** Left out of the joint configuration under way. */
  readonly isLeaving?: boolean | undefined;
}

export interface LeaderTransferOptions {
  readonly selfId: NodeId;
  readonly log: Pick<Log, "transferLeader" | "clusterProgress">;
  readonly members: () => readonly Candidate[];
  readonly leadership: Leadership;
  readonly clock: Clock;
  /** After so long raft has given a transfer up. */
  readonly electionTimeoutMs: number;
}

/** Transfers Raft leadership to another voter: on request, before the leader is removed, and before a shutdown. */
export class LeaderTransfer {
  readonly #options: LeaderTransferOptions;
  /** Resolves when the last transfer has ended. */
  #lastTransfer: Promise<void> = Promise.resolve();

  constructor(options: LeaderTransferOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the target leads. Faults: not-leader, bad-leader-transferee, timeout-leader-transfer; leader-changed if
   * somebody else leads now.
   */
  async transferTo(target: NodeId, timeoutMs: number): Promise<void> {
    const { selfId, leadership } = this.#options;
    if (!leadership.isLeader) throw new DomainError("not-leader");
    const member = this.#member(target);
    if (!member || member.isLearner) throw new DomainError("bad-leader-transferee");
    if (target === selfId) return;
    if ((await this.#transfer(target, timeoutMs)) !== target) throw new DomainError("leader-changed");
  }

  /** If this voter leads: to another one, preferably this member. From any member; resolves also if that failed. */
  async transferFrom(id: NodeId, timeoutMs: number): Promise<void> {
    const { selfId, log, leadership, clock } = this.#options;
    if (leadership.leader !== id) return;
    if (id === selfId) {
      await this.transferAway(timeoutMs).catch(() => false);
      return;
    }
    const self = this.#member(selfId);
    if (!self || self.isLearner) return;
    // A follower's wish goes to the leader.
    log.transferLeader(selfId);
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (leadership.leader === id && clock.monotonicMs() < deadlineMs) await pause(clock, POLL_MS);
  }

  /** Before a shutdown: to the voter that has been connected longest. False if there is nobody. */
  async transferAway(timeoutMs: number): Promise<boolean> {
    const { selfId, members, leadership, log } = this.#options;
    if (!leadership.isLeader) return false;
    const progress = await log.clusterProgress();
    const candidates = members()
      .filter((member) => !member.isLearner && !member.isLeaving && member.id !== selfId)
      .map((member) => ({ id: member.id, sinceMs: progress.members.get(member.id)?.activeSinceMs }))
      .filter((candidate): candidate is { id: NodeId; sinceMs: number } => candidate.sinceMs !== undefined)
      .toSorted((a, b) => a.sinceMs - b.sinceMs);
    const [longestConnected] = candidates;
    if (!longestConnected) return false;
    return (await this.#transfer(longestConnected.id, timeoutMs)) !== selfId;
  }

  /** Resolves with the next leader, whoever it is. One at a time: two candidates would split the votes. */
  async #transfer(target: NodeId, timeoutMs: number): Promise<NodeId> {
    const { log, leadership, clock, electionTimeoutMs } = this.#options;
    const previousTransfer = this.#lastTransfer;
    const { promise, resolve: finish } = Promise.withResolvers<void>();
    this.#lastTransfer = promise;
    await previousTransfer;
    const timer = clock.after(electionTimeoutMs, finish);
    try {
      if (!leadership.isLeader) return leadership.leader;
      log.transferLeader(target);
      return await this.#nextLeader(timeoutMs);
    } finally {
      timer.cancel();
      finish();
    }
  }

  #nextLeader(timeoutMs: number): Promise<NodeId> {
    const { leadership, clock } = this.#options;
    return new Promise((resolve, reject) => {
      const timer = clock.after(timeoutMs, () => {
        stopListening();
        reject(new DomainError("timeout-leader-transfer"));
      });
      const stopListening = leadership.onChange(() => {
        if (leadership.leader === NO_NODE) return;
        timer.cancel();
        stopListening();
        resolve(leadership.leader);
      });
    });
  }

  #member(id: NodeId): Candidate | undefined {
    return this.#options.members().find((member) => member.id === id);
  }
}
