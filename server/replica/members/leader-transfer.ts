import { DomainError } from "../../base/domain-error.ts";
import { NO_NODE, type NodeId } from "../../base/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Log } from "../../ports/log.ts";
import { pause } from "../../ports/pause.ts";
import type { Leadership } from "../leadership.ts";

/** How often it is looked whether a leader elsewhere has handed over. */
const LOOK_MS = 20;

/** What matters here of a member. */
export interface Candidate {
  readonly id: NodeId;
  readonly isLearner: boolean;
  /** Left out of the joint configuration under way. */
  readonly isLeaving?: boolean | undefined;
}

export interface LeaderTransferOptions {
  readonly selfId: NodeId;
  readonly log: Pick<Log, "transferLeader" | "standings">;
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
  #last: Promise<void> = Promise.resolve();

  constructor(options: LeaderTransferOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the target leads. Faults: not-leader, bad-leader-transferee, timeout-leader-transfer; leader-changed if
   * somebody else leads now.
   */
  async to(target: NodeId, timeoutMs: number): Promise<void> {
    const { selfId, leadership } = this.#options;
    if (!leadership.isLeader) throw new DomainError("not-leader");
    const member = this.#member(target);
    if (!member || member.isLearner) throw new DomainError("bad-leader-transferee");
    if (target === selfId) return;
    if ((await this.#handOver(target, timeoutMs)) !== target) throw new DomainError("leader-changed");
  }

  /** If this voter leads: to another one, preferably this member. From any member; resolves also if that failed. */
  async from(id: NodeId, timeoutMs: number): Promise<void> {
    const { selfId, log, leadership, clock } = this.#options;
    if (leadership.leader !== id) return;
    if (id === selfId) {
      await this.away(timeoutMs).catch(() => false);
      return;
    }
    const self = this.#member(selfId);
    if (!self || self.isLearner) return;
    // A follower's wish goes to the leader.
    log.transferLeader(selfId);
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (leadership.leader === id && clock.monotonicMs() < deadlineMs) await pause(clock, LOOK_MS);
  }

  /** Before a shutdown: to the voter that has been connected longest. False if there is nobody. */
  async away(timeoutMs: number): Promise<boolean> {
    const { selfId, members, leadership, log } = this.#options;
    if (!leadership.isLeader) return false;
    const standings = await log.standings();
    const candidates = members()
      .filter((member) => !member.isLearner && !member.isLeaving && member.id !== selfId)
      .map((member) => ({ id: member.id, sinceMs: standings.members.get(member.id)?.activeSinceMs }))
      .filter((candidate): candidate is { id: NodeId; sinceMs: number } => candidate.sinceMs !== undefined)
      .toSorted((a, b) => a.sinceMs - b.sinceMs);
    const [longest] = candidates;
    if (!longest) return false;
    return (await this.#handOver(longest.id, timeoutMs)) !== selfId;
  }

  /** Resolves with the next leader, whoever it is. One at a time: two candidates would split the votes. */
  async #handOver(target: NodeId, timeoutMs: number): Promise<NodeId> {
    const { log, leadership, clock, electionTimeoutMs } = this.#options;
    const before = this.#last;
    const { promise, resolve: end } = Promise.withResolvers<void>();
    this.#last = promise;
    await before;
    const timer = clock.after(electionTimeoutMs, end);
    try {
      if (!leadership.isLeader) return leadership.leader;
      log.transferLeader(target);
      return await this.#nextLeader(timeoutMs);
    } finally {
      timer.cancel();
      end();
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
