import { DomainError } from "../../../lib/base/domain-error.ts";
import type { NodeId } from "../../../lib/base/ids.ts";
import type { Member } from "../../../state/cluster/member.ts";
import type { Leadership } from "../../../consensus/driver/leadership.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { ClusterProgress, Log } from "../../../lib/ports/log.ts";
import { pause } from "../../../lib/ports/pause.ts";

/** A member that was connected for this long counts as healthy (etcd's HealthInterval). */
const HEALTHY_AFTER_MS = 5000;
/**
 * After a process pause, this member waits for new messages from the voters. These are the poll interval and the
 * timeout of that wait.
 */
const CONTACT_POLL_MS = 10;
const MAX_CONTACT_WAIT_MS = 2000;
/** A learner may be promoted once it has this fraction of the leader's log (etcd's readyPercentThreshold). */
const LEARNER_READY_FRACTION = 0.9;

export interface ReconfigCheckOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  readonly log: Pick<Log, "clusterProgress">;
  readonly leadership: Leadership;
  readonly clock: Clock;
  /** Without it, only `promotion` checks anything. */
  readonly strictReconfigCheck: boolean;
}

/** Checks that a membership change keeps a quorum. Each method fails with the fault that etcd would report. */
export class ReconfigCheck {
  readonly #options: ReconfigCheckOptions;

  constructor(options: ReconfigCheckOptions) {
    this.#options = options;
  }

  async addition(isLearner: boolean, isReplacement: boolean): Promise<void> {
    if (!this.#options.strictReconfigCheck) return;
    const progress = await this.#waitForVoterContact();
    if (!isLearner) this.newVoter();
    if (isReplacement) this.#checkQuorum(progress);
    else this.#checkEnoughVotersHealthy(progress);
  }

  async removal(id: NodeId): Promise<void> {
    const { replica, strictReconfigCheck } = this.#options;
    const member = replica.machine.membership.member(id);
    if (strictReconfigCheck && member && !member.isLearner)
      this.#checkRemoval(member, await this.#waitForVoterContact());
  }

  /** Checks that this member is the leader, and that the learner has caught up with it. */
  async promotion(id: NodeId): Promise<void> {
    const { replica, log, leadership, selfId } = this.#options;
    if (!leadership.isLeader) throw new DomainError("not-leader");
    const member = replica.machine.membership.member(id);
    if (!member) throw new DomainError("member-not-found");
    if (!member.isLearner) throw new DomainError("member-not-learner");
    const { members } = await log.clusterProgress();
    const learnerMatch = members.get(id)?.match ?? 0;
    const leaderMatch = members.get(selfId)?.match ?? 0;
    if (learnerMatch < leaderMatch * LEARNER_READY_FRACTION) throw new DomainError("learner-not-ready");
  }

  /** Checks that the started voters still form a quorum with one more voter (etcd's IsReadyToAddVotingMember). */
  newVoter(): void {
    if (!this.#options.strictReconfigCheck) return;
    const voters = votersOf(this.#options.replica);
    // A single member may grow to two. Otherwise a one-member cluster could never grow.
    if (voters.length === 1 && hasStartedQuorum(voters, 0)) return;
    if (!hasStartedQuorum(voters, 1)) throw new DomainError("not-enough-started");
  }

  /**
   * Checks that the healthy voters still form a quorum with one more voter. A new member counts as down until it
   * connects.
   */
  #checkEnoughVotersHealthy(progress: ClusterProgress): void {
    const voters = votersOf(this.#options.replica);
    if (voters.length > 1 && this.#countHealthyVoters(progress) < quorumSize(voters.length + 1))
      throw new DomainError("unhealthy");
  }

  /**
   * Checks that the healthy voters form a quorum of the current voters. That is enough for a replacement, which is
   * needed most when the replaced member is down, and which starts as a learner without a vote.
   */
  #checkQuorum(progress: ClusterProgress): void {
    const voters = votersOf(this.#options.replica);
    if (voters.length > 1 && this.#countHealthyVoters(progress) < quorumSize(voters.length))
      throw new DomainError("unhealthy");
  }

  /** Checks that removing a voter keeps a quorum (etcd's mayRemoveMember). */
  #checkRemoval(member: Member, progress: ClusterProgress): void {
    const { selfId } = this.#options;
    const voters = votersOf(this.#options.replica);
    const others = voters.filter((voter) => voter.id !== member.id);
    const started = others.filter((voter) => voter.name !== "");
    if (started.length < quorumSize(others.length)) throw new DomainError("not-enough-started");
    // A member that is down is not part of the active quorum, so it may always be removed.
    if (member.id !== selfId && progress.members.get(member.id)?.activeSinceMs === undefined) return;
    if (this.#countHealthyVoters(progress) - 1 < quorumSize(voters.length - 1)) throw new DomainError("unhealthy");
  }

  /**
   * Returns the members' progress once every connected voter has sent a message, or after a timeout. Right after a
   * process pause, a voter that has disconnected may still appear connected, because this member has not read its
   * sockets yet.
   */
  async #waitForVoterContact(): Promise<ClusterProgress> {
    const { clock, log } = this.#options;
    const deadlineMs = clock.monotonicMs() + MAX_CONTACT_WAIT_MS;
    for (;;) {
      const progress = await log.clusterProgress();
      const isAwaitingContact = ({ id }: Member): boolean => {
        const memberProgress = progress.members.get(id);
        return memberProgress?.activeSinceMs !== undefined && !memberProgress.isSeenSincePause;
      };
      const isSettled = progress.isLeaderConfirmed && !votersOf(this.#options.replica).some(isAwaitingContact);
      if (isSettled || clock.monotonicMs() >= deadlineMs) return progress;
      await pause(clock, CONTACT_POLL_MS);
    }
  }

  #countHealthyVoters({ members }: ClusterProgress): number {
    const { selfId, clock } = this.#options;
    const isHealthy = (id: NodeId): boolean => {
      const { activeSinceMs, isSeenSincePause = false } = members.get(id) ?? {};
      return activeSinceMs !== undefined && isSeenSincePause && clock.monotonicMs() - activeSinceMs >= HEALTHY_AFTER_MS;
    };
    return votersOf(this.#options.replica).filter(({ id }) => id === selfId || isHealthy(id)).length;
  }
}

export function votersOf({ machine }: Replica): readonly Member[] {
  return machine.membership.members.filter((member) => !member.isLearner);
}

/**
 * Checks whether the voters that have started form a quorum once `added` voters are added. A member has started once it
 * has published its name.
 */
export function hasStartedQuorum(voters: readonly Member[], added: number): boolean {
  return voters.filter((member) => member.name !== "").length >= quorumSize(voters.length + added);
}

function quorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
