import { must } from "../../base/assert.ts";
import { DomainError, type Fault } from "../../base/domain-error.ts";
import type { NodeId } from "../../base/ids.ts";
import type { ConfOutcome } from "../../apply/outcome.ts";
import { memberJson, promoteJson } from "../../cluster/member-json.ts";
import type { Member } from "../../cluster/member.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Log, ClusterProgress } from "../../ports/log.ts";
import {
  ConfChangeTransition,
  ConfChangeType,
  type ConfChange,
  type ConfChangeSingle,
  type ConfChangeV2,
} from "../../proto/raft-message.ts";
import type { Leadership } from "../../consensus/leadership.ts";
import { pause } from "../../ports/pause.ts";
import type { RequestContext } from "../proposals.ts";
import type { Replica } from "../../data-dir/replica.ts";
import { memberAddition } from "./member-addition.ts";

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
/** How often a change that Raft dropped is proposed again. */
const RETRY_MS = 100;
const SHARED_URL_ADVICE =
  "of this replacement, because a member runs etcd, which rejects a learner with the peer URL of a voter: remove the " +
  "old member, and then add the new one";
const SWAP_ADVICE =
  "of this replacement, because a member runs etcd or has not responded yet: repeat the call once all members run " +
  "Kvorum, or remove the old member, and then promote the learner";

export interface MemberChangesOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  readonly log: Pick<Log, "proposeConfChange" | "clusterProgress" | "withdrawProposals">;
  readonly leadership: Leadership;
  readonly clock: Clock;
  readonly nextId: () => bigint;
  readonly strictReconfigCheck: boolean;
  readonly requestTimeoutMs: number;
  /**
   * Transfers leadership to another voter before the leader is removed. This avoids a gap in writes, and a joint
   * configuration that excludes the old leader then does not depend on its log. Resolves even if the transfer fails.
   */
  readonly moveLeaderFrom: (id: NodeId) => Promise<void>;
  /**
   * Checks whether every member's /version shows that it runs Kvorum, and therefore accepts ConfChangeV2 for joint
   * consensus. With `mustRespond`, a member's earlier response does not count.
   */
  readonly canUseJoint: (mustRespond?: boolean) => Promise<boolean>;
  /** Checks whether enough members accept the joint change that swaps these two. */
  readonly canSwap: (successor: NodeId, replaced: NodeId) => Promise<boolean>;
  /** Checks whether enough members accept a learner with the peer URL of this voter. */
  readonly canShareUrl: (replaced: NodeId) => Promise<boolean>;
}

/** A requested membership change. */
interface ChangeRequest {
  /** The individual changes. Only a joint change has more than one. */
  readonly changes: readonly ConfChangeSingle[];
  readonly context?: Uint8Array;
  readonly requestContext: RequestContext;
  /** Rejects if the change is not allowed for the current membership, which may have changed since the last check. */
  readonly check: () => Promise<void>;
  /** Set if `check` has made sure that every member accepts a joint change. */
  readonly isJoint?: true;
  /** Runs when this request reaches the front of the queue. */
  readonly prepare?: () => Promise<void>;
}

interface Waiter {
  readonly resolve: (outcome: ConfOutcome) => void;
  readonly reject: (error: Error) => void;
}

/**
 * Carries out membership changes, one at a time. It checks that a change is safe, proposes it to Raft, and responds
 * when the change has taken effect.
 */
export class MemberChanges {
  readonly #options: MemberChangesOptions;
  readonly #waiters = new Map<bigint, Waiter>();
  /**
   * The IDs of the changes that have entered a joint configuration. They complete when the cluster leaves that
   * configuration.
   */
  readonly #awaitingJointExit = new Set<bigint>();
  #lastChange: Promise<void> = Promise.resolve();
  readonly #selfRemoved = Promise.withResolvers<void>();

  constructor(options: MemberChangesOptions) {
    this.#options = options;
  }

  /** Adds a voter or a learner. */
  async add(
    peerUrls: readonly string[],
    isLearner: boolean,
    context: RequestContext,
    replaces?: NodeId,
  ): Promise<Member> {
    const { replica, clock, strictReconfigCheck, canShareUrl } = this.#options;
    const sharesUrl = replaces !== undefined && this.#hasAnyUrl(replaces, peerUrls);
    if (sharesUrl && !(await canShareUrl(replaces)))
      throw new DomainError("not-capable", { detail: SHARED_URL_ADVICE });
    const { member, ...addition } = memberAddition(clock, { peerUrls, isLearner, replaces }, sharesUrl);
    await this.run({
      ...addition,
      requestContext: context,
      check: async () => {
        if (!strictReconfigCheck) return;
        const progress = await this.#waitForVoterContact();
        if (!isLearner) this.#checkEnoughVotersStarted();
        if (replaces === undefined) this.#checkEnoughVotersHealthy(progress);
        else this.#checkQuorum(progress);
      },
    });
    return must(replica.machine.membership.member(member.id), "an added member is in the membership");
  }

  async remove(id: NodeId, context: RequestContext): Promise<void> {
    const { replica, selfId, moveLeaderFrom, strictReconfigCheck } = this.#options;
    const removal = this.run({
      requestContext: context,
      changes: [{ type: ConfChangeType.RemoveNode, nodeId: id }],
      check: async () => {
        const member = replica.machine.membership.member(id);
        if (strictReconfigCheck && member && !member.isLearner)
          this.#checkRemoval(member, await this.#waitForVoterContact());
      },
      prepare: () => moveLeaderFrom(id),
    });
    await (id === selfId ? Promise.race([removal, this.#selfRemoved.promise]) : removal);
  }

  /**
   * Completes a pending request to remove this member. Called when a peer reports the removal, because the other
   * members do not send this member the final entry of its own removal.
   */
  onSelfRemoved(): void {
    this.#selfRemoved.resolve();
  }

  async update(id: NodeId, peerUrls: readonly string[], context: RequestContext): Promise<void> {
    const member = this.#options.replica.machine.membership.member(id);
    const isLearner = member?.isLearner ?? false;
    const updated: Member = {
      id,
      peerUrls: peerUrls.toSorted(),
      isLearner,
      name: "",
      clientUrls: [],
      replaces: undefined,
    };
    await this.run({
      requestContext: context,
      changes: [{ type: ConfChangeType.UpdateNode, nodeId: id }],
      context: encoder.encode(memberJson(updated)),
      check: () => Promise.resolve(),
    });
  }

  /** Promotes a learner to a voter. Works only on the leader, because only the leader knows the learner's progress. */
  async promote(id: NodeId, context: RequestContext): Promise<void> {
    await this.run({
      requestContext: context,
      changes: [{ type: ConfChangeType.AddNode, nodeId: id }],
      context: encoder.encode(promoteJson(id)),
      check: async () => {
        await this.#checkPromotable(id);
        // Applying would reject this too, but an etcd member would accept it.
        const { replaces, peerUrls = [] } = this.#options.replica.machine.membership.member(id) ?? {};
        if (replaces !== undefined && this.#hasAnyUrl(replaces, peerUrls)) throw new DomainError("peer-url-exist");
        if (this.#options.strictReconfigCheck) this.#checkEnoughVotersStarted();
      },
    });
  }

  /** Promotes the learner and removes the member that it replaces, in one joint change. Works only on the leader. */
  async swapMembers(successor: NodeId, replaced: NodeId, context: RequestContext): Promise<void> {
    await this.#checkPromotable(successor);
    if (!(await this.#options.canSwap(successor, replaced)))
      throw new DomainError("not-capable", { detail: SWAP_ADVICE });
    if (replaced === this.#options.selfId && this.#voters().length > 1) {
      // Only the leader knows the successor's progress, so the client must retry on the next leader.
      await this.#options.moveLeaderFrom(replaced);
      throw new DomainError("leader-changed");
    }
    await this.run({
      requestContext: context,
      changes: [
        { type: ConfChangeType.AddNode, nodeId: successor },
        { type: ConfChangeType.RemoveNode, nodeId: replaced },
      ],
      context: encoder.encode(promoteJson(successor)),
      check: () => this.#checkPromotable(successor),
    });
  }

  /**
   * Completes the requests that are waiting for a configuration change. Call it for every applied change, after Raft
   * has been notified of the change.
   */
  onApplied(outcome: ConfOutcome, change: ConfChange | ConfChangeV2, isJointNow: boolean): void {
    const id = changeId(change);
    if (id !== undefined && outcome.fault !== undefined) this.#reject(id, outcome.fault);
    else if (id !== undefined && isJointNow && this.#hasStartedQuorum(0)) this.#awaitingJointExit.add(id);
    else if (id !== undefined) this.#resolve(id, outcome);
    if (isJointNow) return;
    for (const pendingId of this.#awaitingJointExit) this.#resolve(pendingId, outcome);
    this.#awaitingJointExit.clear();
  }

  #reject(id: bigint, fault: Fault): void {
    this.#waiters.get(id)?.reject(new DomainError(fault));
    this.#waiters.delete(id);
  }

  /** Resolves the waiter of a change. A waiter that timed out has already been removed. */
  #resolve(id: bigint, outcome: ConfOutcome): void {
    this.#waiters.get(id)?.resolve(outcome);
    this.#waiters.delete(id);
  }

  fail(): void {
    for (const waiter of this.#waiters.values()) waiter.reject(new DomainError("stopped"));
    this.#waiters.clear();
  }

  /**
   * Runs changes one at a time, because Raft turns a second change into a no-op while the first is in progress. A
   * change is checked before it is queued, so that an invalid change fails immediately. It is checked again just before
   * it is proposed, because the membership may have changed.
   */
  async run(request: ChangeRequest): Promise<void> {
    await request.check();
    const result = this.#lastChange.then(async () => {
      await request.prepare?.();
      while ((await this.#propose(request)) === "superseded");
    });
    this.#lastChange = result.catch(() => undefined);
    await result;
  }

  /**
   * Proposes a change and waits until it is applied. Returns "superseded" if a change from another member was applied
   * first, so that this change had no effect.
   */
  async #propose(request: ChangeRequest): Promise<"done" | "superseded"> {
    const { clock, log, nextId, requestTimeoutMs } = this.#options;
    const id = nextId();
    const done = new Promise<ConfOutcome>((resolve, reject) => {
      this.#waiters.set(id, { resolve, reject });
    });
    // The promise may be rejected before it is awaited.
    done.catch(() => undefined);
    const timer = clock.after(requestTimeoutMs, () => {
      this.#reject(id, "timeout");
      log.withdrawProposals();
    });
    try {
      await this.#submit(id, request, clock.monotonicMs() + requestTimeoutMs);
      await done;
      return "done";
    } catch (error) {
      if (error instanceof DomainError && error.fault === "members-changed") return "superseded";
      throw error;
    } finally {
      timer.cancel();
      this.#waiters.delete(id);
    }
  }

  /**
   * Proposes the change until Raft accepts it. Stops once the request is canceled or times out, in which case the
   * change never starts.
   */
  async #submit(id: bigint, request: ChangeRequest, deadlineMs: number): Promise<void> {
    const { log, clock } = this.#options;
    for (;;) {
      if (request.requestContext.isCancelled) this.#reject(id, "canceled");
      // The timeout's timer may fire late after a process pause.
      if (clock.monotonicMs() >= deadlineMs) this.#reject(id, "timeout");
      if (!this.#waiters.has(id)) return;
      if (!this.#isJoint()) {
        // Choosing the type of change polls the other members, which can take a full timeout if one is unresponsive.
        // The earlier check may then be out of date, so it is repeated.
        const change = await this.#buildConfChange(id, request);
        await request.check();
        if ((await log.proposeConfChange(change)) === "accepted") return;
      }
      await pause(clock, RETRY_MS);
    }
  }

  /**
   * Builds the configuration change. Learners are added and removed with a simple change. A change of voters uses joint
   * consensus if all members support it.
   *
   * There is one exception. The cluster may need the vote of a new voter to leave the joint configuration, for example
   * when it grows from one voter to two, or while a member is unresponsive. Such a voter is added with a simple change,
   * because it may run etcd, which does not support joint consensus.
   */
  async #buildConfChange(id: bigint, { changes, context, isJoint }: ChangeRequest): Promise<ConfChange | ConfChangeV2> {
    const jointChange = (): ConfChangeV2 => {
      const voterIds = this.#voters().map((voter) => voter.id);
      return { changes, transition: ConfChangeTransition.JointImplicit, context: withChangeId(id, context, voterIds) };
    };
    if (isJoint) return jointChange();
    const first = must(changes[0]);
    const member = this.#options.replica.machine.membership.member(first.nodeId);
    const isNewVoter = first.type === ConfChangeType.AddNode && !member;
    const isSimple =
      (isNewVoter && !this.#hasStartedQuorum(1)) ||
      first.type === ConfChangeType.AddLearnerNode ||
      first.type === ConfChangeType.UpdateNode ||
      (first.type === ConfChangeType.RemoveNode && member?.isLearner === true);
    const { canSwap, canUseJoint } = this.#options;
    const replaced = changes[1]?.nodeId;
    if (!isSimple && (await (replaced === undefined ? canUseJoint(isNewVoter) : canSwap(first.nodeId, replaced))))
      return jointChange();
    if (changes.length > 1) throw new DomainError("not-capable", { detail: SWAP_ADVICE });
    return { ...first, id, context };
  }

  /**
   * Checks whether the configuration is joint. Raft accepts no further change until the cluster has left the joint
   * configuration.
   */
  #isJoint(): boolean {
    return this.#options.replica.confState.votersOutgoing.length > 0;
  }

  /**
   * Checks whether the voters that have started form a quorum once `added` voters are added. A member has started once
   * it has published its name. Without such a quorum, the cluster cannot leave a joint configuration until more members
   * start. In that state, etcd responds to the request without waiting for those members, and Kvorum does the same.
   */
  #hasStartedQuorum(added: number): boolean {
    const voters = this.#voters();
    return voters.filter((member) => member.name !== "").length >= quorumSize(voters.length + added);
  }

  #hasAnyUrl(id: NodeId, urls: readonly string[]): boolean {
    return this.#options.replica.machine.membership.member(id)?.peerUrls.some((url) => urls.includes(url)) === true;
  }

  #voters(): readonly Member[] {
    return this.#options.replica.machine.membership.members.filter((member) => !member.isLearner);
  }

  /** Checks that the started voters still form a quorum with one more voter (etcd's IsReadyToAddVotingMember). */
  #checkEnoughVotersStarted(): void {
    const voters = this.#voters();
    const started = voters.filter((member) => member.name !== "").length;
    // A single member may grow to two. Otherwise a one-member cluster could never grow.
    if (started === 1 && voters.length === 1) return;
    if (started < quorumSize(voters.length + 1)) throw new DomainError("not-enough-started");
  }

  /**
   * Checks that the healthy voters still form a quorum with one more voter. A new member counts as down until it
   * connects.
   */
  #checkEnoughVotersHealthy(progress: ClusterProgress): void {
    const voters = this.#voters();
    if (voters.length > 1 && this.#countHealthyVoters(progress) < quorumSize(voters.length + 1))
      throw new DomainError("unhealthy");
  }

  /**
   * Checks that the healthy voters form a quorum of the current voters. That is enough for a replacement, which is
   * needed most when the replaced member is down, and which starts as a learner without a vote.
   */
  #checkQuorum(progress: ClusterProgress): void {
    const voters = this.#voters();
    if (voters.length > 1 && this.#countHealthyVoters(progress) < quorumSize(voters.length))
      throw new DomainError("unhealthy");
  }

  /** Checks that removing a voter keeps a quorum (etcd's mayRemoveMember). */
  #checkRemoval(member: Member, progress: ClusterProgress): void {
    const { selfId } = this.#options;
    const voters = this.#voters();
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
      const isSettled = progress.isLeaderConfirmed && !this.#voters().some(isAwaitingContact);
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
    return this.#voters().filter(({ id }) => id === selfId || isHealthy(id)).length;
  }

  async #checkPromotable(id: NodeId): Promise<void> {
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
}

function quorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const CHANGE_ID = /"changeId":(\d+)/;

/**
 * Adds the proposer's request ID to the context, because ConfChangeV2, unlike ConfChange, has no ID field. Also adds
 * the voters against which the change was checked (`among`), because another member may change the voters before this
 * change is applied.
 */
function withChangeId(id: bigint, context: Uint8Array | undefined, voterIds: readonly NodeId[]): Uint8Array {
  const text = context === undefined ? "{}" : decoder.decode(context);
  const separator = text === "{}" ? "" : ",";
  return encoder.encode(`${text.slice(0, -1)}${separator}"changeId":${String(id)},"among":[${voterIds.join(",")}]}`);
}

function changeId(change: ConfChange | ConfChangeV2): bigint | undefined {
  if ("id" in change) return change.id;
  const match = change.context && CHANGE_ID.exec(decoder.decode(change.context));
  return match ? BigInt(must(match[1])) : undefined;
}
