import { must } from "../../../lib/base/assert.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { NodeId } from "../../../lib/base/ids.ts";
import { memberJson, promoteJson } from "../../../state/cluster/member-json.ts";
import type { Member } from "../../../state/cluster/member.ts";
import { ConfChangeType } from "../../../lib/proto/raft-message.ts";
import type { RequestContext } from "../proposals.ts";
import { SWAP_ADVICE } from "./build-conf-change.ts";
import type { ConfChangeQueue } from "./conf-change-queue.ts";
import type { LeaderTransfer } from "./leader-transfer.ts";
import { memberAddition } from "./member-addition.ts";
import type { PeerVersions } from "./peer-versions.ts";
import { ReconfigCheck, votersOf, type ReconfigCheckOptions } from "./reconfig-check.ts";

const SHARED_URL_ADVICE =
  "of this replacement, because a member runs etcd, which rejects a learner with the peer URL of a voter: remove the " +
  "old member, and then add the new one";

const encoder = new TextEncoder();

export interface MemberChangesOptions extends ReconfigCheckOptions {
  readonly confChanges: Pick<ConfChangeQueue, "run">;
  readonly peerVersions: Pick<PeerVersions, "canSwap" | "canShareUrl">;
  /**
   * Leadership moves to another voter before the leader is removed. This avoids a gap in writes, and a joint
   * configuration that excludes the old leader then does not depend on its log.
   */
  readonly leaderTransfer: Pick<LeaderTransfer, "transferFrom">;
}

/** Turns each kind of request for a membership change into the change and its checks, and queues it. */
export class MemberChanges {
  readonly #options: MemberChangesOptions;
  readonly #check: ReconfigCheck;
  readonly #selfRemoved = Promise.withResolvers<void>();

  constructor(options: MemberChangesOptions) {
    this.#options = options;
    this.#check = new ReconfigCheck(options);
  }

  /** Adds a voter or a learner. */
  async add(
    peerUrls: readonly string[],
    isLearner: boolean,
    context: RequestContext,
    replaces?: NodeId,
  ): Promise<Member> {
    const { replica, clock, confChanges, peerVersions } = this.#options;
    const sharesUrl = replaces !== undefined && this.#hasAnyUrl(replaces, peerUrls);
    if (sharesUrl && !(await peerVersions.canShareUrl(replaces)))
      throw new DomainError("not-capable", { detail: SHARED_URL_ADVICE });
    const { member, ...addition } = memberAddition(clock, { peerUrls, isLearner, replaces }, sharesUrl);
    await confChanges.run({
      ...addition,
      requestContext: context,
      check: () => this.#check.addition(isLearner, replaces !== undefined),
    });
    return must(replica.machine.membership.member(member.id), "an added member is in the membership");
  }

  async remove(id: NodeId, context: RequestContext): Promise<void> {
    const { selfId, confChanges, leaderTransfer } = this.#options;
    const removal = confChanges.run({
      requestContext: context,
      changes: [{ type: ConfChangeType.RemoveNode, nodeId: id }],
      check: () => this.#check.removal(id),
      prepare: () => leaderTransfer.transferFrom(id),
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
    await this.#options.confChanges.run({
      requestContext: context,
      changes: [{ type: ConfChangeType.UpdateNode, nodeId: id }],
      context: encoder.encode(memberJson(updated)),
      check: () => Promise.resolve(),
    });
  }

  /** Promotes a learner to a voter. Works only on the leader, because only the leader knows the learner's progress. */
  async promote(id: NodeId, context: RequestContext): Promise<void> {
    await this.#options.confChanges.run({
      requestContext: context,
      changes: [{ type: ConfChangeType.AddNode, nodeId: id }],
      context: encoder.encode(promoteJson(id)),
      check: async () => {
        await this.#check.promotion(id);
        // Applying would reject this too, but an etcd member would accept it.
        const { replaces, peerUrls = [] } = this.#options.replica.machine.membership.member(id) ?? {};
        if (replaces !== undefined && this.#hasAnyUrl(replaces, peerUrls)) throw new DomainError("peer-url-exist");
        this.#check.newVoter();
      },
    });
  }

  /** Promotes the learner and removes the member that it replaces, in one joint change. Works only on the leader. */
  async swapMembers(successor: NodeId, replaced: NodeId, context: RequestContext): Promise<void> {
    const { selfId, replica, confChanges, peerVersions, leaderTransfer } = this.#options;
    await this.#check.promotion(successor);
    if (!(await peerVersions.canSwap(successor, replaced)))
      throw new DomainError("not-capable", { detail: SWAP_ADVICE });
    if (replaced === selfId && votersOf(replica).length > 1) {
      // Only the leader knows the successor's progress, so the client must retry on the next leader.
      await leaderTransfer.transferFrom(replaced);
      throw new DomainError("leader-changed");
    }
    await confChanges.run({
      requestContext: context,
      changes: [
        { type: ConfChangeType.AddNode, nodeId: successor },
        { type: ConfChangeType.RemoveNode, nodeId: replaced },
      ],
      context: encoder.encode(promoteJson(successor)),
      check: () => this.#check.promotion(successor),
    });
  }

  #hasAnyUrl(id: NodeId, urls: readonly string[]): boolean {
    return this.#options.replica.machine.membership.member(id)?.peerUrls.some((url) => urls.includes(url)) === true;
  }
}
