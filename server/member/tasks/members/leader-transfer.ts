import { DomainError } from "../../../lib/base/domain-error.ts";
import { NO_NODE, type Index, type NodeId } from "../../../lib/base/ids.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { Log } from "../../../lib/ports/log.ts";
import { pause } from "../../../lib/ports/pause.ts";
import type { Leadership } from "../../../consensus/driver/leadership.ts";

/** How often a follower checks whether the leader has transferred leadership. */
const POLL_MS = 20;
/** A leader that cannot send a snapshot offers leadership to each voter once in this many election timeouts. */
const REOFFER_ELECTION_TIMEOUTS = 60;

/** The properties of a member that matter for a leadership transfer. */
export interface Candidate {
  readonly id: NodeId;
  readonly isLearner: boolean;
  /** Whether the joint configuration in progress removes this member. */
  readonly isLeaving?: boolean | undefined;
}

export interface LeaderTransferOptions {
  readonly selfId: NodeId;
  readonly log: Pick<Log, "transferLeader" | "clusterProgress" | "status">;
  readonly members: () => readonly Candidate[];
  readonly leadership: Leadership;
  readonly clock: Clock;
  /** Raft aborts a transfer after this time. */
  readonly electionTimeoutMs: number;
}

/** Transfers Raft leadership to another voter: on request, before the leader is removed, and before a shutdown. */
export class LeaderTransfer {
  readonly #options: LeaderTransferOptions;
  /** Resolves when the most recent transfer has finished. */
  #lastTransfer: Promise<void> = Promise.resolve();
  /** The time at which `transferForSnapshot` last chose each voter. */
  readonly #offeredMs = new Map<NodeId, number>();

  constructor(options: LeaderTransferOptions) {
    this.#options = options;
  }

  /**
   * Transfers leadership to the target, and resolves once the target is the leader. Fails with `not-leader`,
   * `bad-leader-transferee` or `timeout-leader-transfer`, or with `leader-changed` if a different member was elected.
   */
  async transferTo(target: NodeId, timeoutMs: number): Promise<void> {
    const { selfId, leadership } = this.#options;
    if (!leadership.isLeader) throw new DomainError("not-leader");
    const member = this.#member(target);
    if (!member || member.isLearner) throw new DomainError("bad-leader-transferee");
    if (target === selfId) return;
    if ((await this.#transfer(target, timeoutMs)) !== target) throw new DomainError("leader-changed");
  }

  /**
   * If the given voter is the leader, moves leadership to another voter, preferably this member. Works on any member,
   * and resolves even if the transfer fails.
   */
  async transferFrom(id: NodeId, timeoutMs = this.#defaultTimeoutMs): Promise<void> {
    const { selfId, log, leadership, clock } = this.#options;
    if (leadership.leader !== id) return;
    if (id === selfId) {
      await this.transferAway(timeoutMs).catch(() => false);
      return;
    }
    const self = this.#member(selfId);
    if (!self || self.isLearner) return;
    // Raft forwards a follower's transfer request to the leader.
    log.transferLeader(selfId);
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (leadership.leader === id && clock.monotonicMs() < deadlineMs) await pause(clock, POLL_MS);
  }

  /**
   * Transfers leadership to the connected voter with the longest log, for example before a shutdown. Among equals, it
   * chooses the one that has been connected longest. Returns whether another member has become the leader. Returns false
   * without a transfer if this member is not the leader, or if no suitable voter is connected.
   */
  async transferAway(timeoutMs = this.#defaultTimeoutMs): Promise<boolean> {
    const { selfId, leadership } = this.#options;
    if (!leadership.isLeader) return false;
    const [best] = await this.#rankSuccessors();
    if (!best) return false;
    return (await this.#transfer(best.id, timeoutMs)) !== selfId;
  }

  /**
   * Transfers leadership because this member cannot read the snapshot that a follower needs. The successor may be
   * damaged too and hand it back, so each attempt chooses another voter. Rejects if the transfer times out.
   */
  async transferForSnapshot(timeoutMs = this.#defaultTimeoutMs): Promise<void> {
    const { leadership, log, clock, electionTimeoutMs } = this.#options;
    if (!leadership.isLeader) return;
    const { commit } = log.status;
    const lastAllowedMs = clock.monotonicMs() - REOFFER_ELECTION_TIMEOUTS * electionTimeoutMs;
    // A transfer blocks writes until its target has caught up, which the snapshot's receiver never does.
    const successor = (await this.#rankSuccessors()).find(
      ({ id, match }) => match >= commit && (this.#offeredMs.get(id) ?? -Infinity) <= lastAllowedMs,
    );
    if (!successor) return;
    this.#offeredMs.set(successor.id, clock.monotonicMs());
    await this.#transfer(successor.id, timeoutMs);
  }

  get #defaultTimeoutMs(): number {
    return 2 * this.#options.electionTimeoutMs;
  }

  /** Returns the other connected voters, best first. */
  async #rankSuccessors(): Promise<readonly { readonly id: NodeId; readonly match: Index }[]> {
    const { selfId, members, log } = this.#options;
    const progress = await log.clusterProgress();
    return members()
      .filter((member) => !member.isLearner && !member.isLeaving && member.id !== selfId)
      .flatMap(({ id }) => {
        const { match = 0, activeSinceMs } = progress.members.get(id) ?? {};
        return activeSinceMs === undefined ? [] : [{ id, match, activeSinceMs }];
      })
      .toSorted((a, b) => b.match - a.match || a.activeSinceMs - b.activeSinceMs);
  }

  /**
   * Starts a transfer and resolves with the next leader, which may not be the target. Transfers run one at a time,
   * because two candidates would split the votes.
   */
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
