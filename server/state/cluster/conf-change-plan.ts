import { assert, unreachable } from "../../lib/base/assert.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { NodeId } from "../../lib/base/ids.ts";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import { ConfChangeType } from "../../lib/proto/raft-message.ts";
import type { ConfChange, ConfChangeSingle, ConfChangeV2 } from "../../lib/proto/raft-message.ts";
import { parseMemberContext } from "./member-json.ts";
import type { MemberContext } from "./member-json.ts";
import type { Member } from "./member.ts";
import { checkSwitchover, MAX_STANDBY_MEMBERS } from "./switchover.ts";

/** One step that a valid configuration change applies to the membership. */
export type MemberStep =
  | { readonly kind: "add" | "update"; readonly member: Member }
  | { readonly kind: "promote" | "remove"; readonly id: NodeId }
  /** Promotes the standby's members, and demotes the voters. */
  | { readonly kind: "switch"; readonly number: number };

/**
 * The membership that a change is validated against. It is always the applied state, and never includes pending
 * changes.
 */
export interface CurrentMembers {
  member(id: NodeId): Member | undefined;
  isRemoved(id: NodeId): boolean;
  readonly members: readonly Member[];
  readonly switchovers: number;
}

/** Checks whether a change has the V2 format. */
export function isConfChangeV2(change: ConfChange | ConfChangeV2): change is ConfChangeV2 {
  return "changes" in change;
}

/**
 * Returns the membership steps of a change, in order. Throws a DomainError if the change is invalid, in which case no
 * part of it takes effect.
 *
 * The rules have exactly the same effect as etcd's (membership/cluster.go, ValidateConfigurationChange), because every
 * member of a mixed cluster must reach the same decision. Kvorum adds these rules:
 *
 * - A joint change, which etcd does not accept, may list the expected voters in `among`. It is rejected if the current
 *   voters differ.
 * - The last voter cannot be removed. Removing it would crash etcd's members.
 * - The members of a standby, which a mixed cluster cannot have, do not count as learners. Only a switchover promotes them.
 */
export function planConfChange(
  current: CurrentMembers,
  change: ConfChange | ConfChangeV2,
  maxLearners: number,
): readonly MemberStep[] {
  const context = parseContext(change.context);
  const singleChanges = isConfChangeV2(change) ? change.changes : [change];
  const leaving = singleChanges.filter(({ type }) => type === ConfChangeType.RemoveNode).map(({ nodeId }) => nodeId);
  if (context?.among && !isSameSet(context.among, votersOf(current))) throw new DomainError("members-changed");
  if (context?.switchover !== undefined) {
    checkSwitchover(current, context.switchover, singleChanges);
    return [{ kind: "switch", number: context.switchover }];
  }
  const planner = new Planner(current, context, leaving, maxLearners, isConfChangeV2(change));
  const steps = singleChanges.map((singleChange) => planner.step(singleChange));
  if (removesAllVoters(current, steps)) throw new DomainError("not-enough-started");
  return steps;
}

/**
 * Returns the IDs of the voters. Voters that are leaving in a joint configuration are excluded, because they do not
 * count for the next membership change.
 */
function votersOf({ members }: CurrentMembers): readonly NodeId[] {
  return members.filter(({ isLearner, isLeaving }) => !isLearner && !isLeaving).map(({ id }) => id);
}

function isSameSet(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}

function removesAllVoters(current: CurrentMembers, steps: readonly MemberStep[]): boolean {
  const removed = steps.flatMap((step) => (step.kind === "remove" ? [step.id] : []));
  const addsVoter = steps.some((step) => step.kind === "promote" || (step.kind === "add" && !step.member.isLearner));
  const voters = votersOf(current);
  return !addsVoter && voters.length > 0 && voters.every((id) => removed.includes(id));
}

class Planner {
  readonly #current: CurrentMembers;
  readonly #context: MemberContext | undefined;
  /** The members that the same change removes. Their peer URLs may be reused by the member that replaces them. */
  readonly #leaving: readonly NodeId[];
  readonly #maxLearners: number;
  readonly #isV2: boolean;

  constructor(
    current: CurrentMembers,
    context: MemberContext | undefined,
    leaving: readonly NodeId[],
    maxLearners: number,
    isV2: boolean,
  ) {
    this.#current = current;
    this.#context = context;
    this.#leaving = leaving;
    this.#maxLearners = maxLearners;
    this.#isV2 = isV2;
  }

  step(singleChange: ConfChangeSingle): MemberStep {
    const id = singleChange.nodeId;
    if (this.#current.isRemoved(id)) throw new DomainError("member-not-found");
    switch (singleChange.type) {
      case ConfChangeType.AddNode:
        return this.#isPromotion(id) ? this.#promote(id) : this.#add(id, false);
      case ConfChangeType.AddLearnerNode:
        return this.#context?.isPromote ? this.#promote(id) : this.#add(id, true);
      case ConfChangeType.RemoveNode:
        this.#requireMember(id);
        return { kind: "remove", id };
      case ConfChangeType.UpdateNode:
        return this.#update(id);
      default:
        return unreachable(singleChange.type);
    }
  }

  /**
   * Checks whether an AddNode change is a promotion. A V1 change marks that in its context. A V2 change is also a
   * promotion if it names an existing learner.
   */
  #isPromotion(id: NodeId): boolean {
    if (this.#context?.isPromote) return true;
    return this.#isV2 && this.#current.member(id)?.isLearner === true;
  }

  #promote(id: NodeId): MemberStep {
    const member = this.#requireMember(id);
    if (!member.isLearner || member.isStandby) throw new DomainError("member-not-learner");
    // A learner that shares the URLs of the voter it replaces can be promoted only by the change that removes that
    // voter.
    this.#requireFreeUrls(member.peerUrls, id, undefined);
    return { kind: "promote", id };
  }

  #add(id: NodeId, isLearner: boolean): MemberStep {
    if (this.#current.member(id)) throw new DomainError("member-exist");
    const { member } = this.#contextOf(id);
    const replaces = member.isLearner ? member.replaces : undefined;
    this.#requireFreeUrls(member.peerUrls, id, replaces);
    if (isLearner && member.isLearner) this.#checkLearnerLimit(member);
    return { kind: "add", member: { ...member, replaces } };
  }

  #update(id: NodeId): MemberStep {
    const existing = this.#requireMember(id);
    const { member } = this.#contextOf(id);
    this.#requireFreeUrls(member.peerUrls, id, existing.replaces);
    return { kind: "update", member: { ...existing, peerUrls: member.peerUrls } };
  }

  #requireMember(id: NodeId): Member {
    const member = this.#current.member(id);
    if (!member) throw new DomainError("member-not-found");
    return member;
  }

  #contextOf(id: NodeId): MemberContext {
    const context = this.#context;
    assert(context?.member.id === id, "the context of a change describes the member that the change names");
    return context;
  }

  /**
   * Throws peer-url-exist if another member uses one of the URLs. The member `replaces` and the members that this
   * change removes are exempt.
   */
  #requireFreeUrls(urls: readonly string[], id: NodeId, replaces: NodeId | undefined): void {
    for (const other of this.#current.members) {
      const isExempt = other.id === id || other.id === replaces || this.#leaving.includes(other.id);
      // A voter may be updated while the learner that will replace it has the same URLs.
      if (isExempt || other.replaces === id) continue;
      if (other.peerUrls.some((url) => urls.includes(url))) throw new DomainError("peer-url-exist");
    }
  }

  #checkLearnerLimit({ isStandby }: Member): void {
    const learners = this.#current.members.filter(
      (member) => member.isLearner && member.isStandby === isStandby,
    ).length;
    if (learners >= (isStandby ? MAX_STANDBY_MEMBERS : this.#maxLearners)) throw new DomainError("too-many-learners");
  }
}

function parseContext(context: Uint8Array | undefined): MemberContext | undefined {
  if (!context || context.length === 0) return undefined;
  return parseMemberContext(decodeUtf8(context));
}
