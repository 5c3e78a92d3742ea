import { must } from "../../../lib/base/assert.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { NodeId } from "../../../lib/base/ids.ts";
import { decodeUtf8 } from "../../../lib/base/utf8-text.ts";
import type { Replica } from "../../data-dir/replica.ts";
import {
  ConfChangeTransition,
  ConfChangeType,
  type ConfChange,
  type ConfChangeSingle,
  type ConfChangeV2,
} from "../../../lib/proto/raft-message.ts";
import type { PeerVersions } from "./peer-versions.ts";
import { hasStartedQuorum, votersOf } from "./reconfig-check.ts";

/** The detail of the error for a swap that the members cannot apply. */
export const SWAP_ADVICE =
  "of this replacement, because a member runs etcd or has not responded yet: repeat the call once all members run " +
  "Kvorum, or remove the old member, and then promote the learner";

const encoder = new TextEncoder();
const CHANGE_ID = /"changeId":(\d+)/;

export interface BuildConfChangeOptions {
  readonly replica: Replica;
  readonly peerVersions: Pick<PeerVersions, "allAreKvorum" | "canSwap">;
}

/** A membership change, before it has the form of a simple or a joint change. */
export interface MembershipChange {
  /** The individual changes. Only a joint change has more than one. */
  readonly changes: readonly ConfChangeSingle[];
  readonly context?: Uint8Array;
  /** Set if the caller has made sure that every member accepts a joint change. */
  readonly isJoint?: true;
}

/**
 * Builds the configuration change. Learners are added and removed with a simple change. A change of voters uses joint
 * consensus if all members support it.
 *
 * There is one exception. The cluster may need the vote of a new voter to leave the joint configuration, for example
 * when it grows from one voter to two, or while a member is unresponsive. Such a voter is added with a simple change,
 * because it may run etcd, which does not support joint consensus.
 */
export async function buildConfChange(
  { replica, peerVersions }: BuildConfChangeOptions,
  id: bigint,
  { changes, context, isJoint }: MembershipChange,
): Promise<ConfChange | ConfChangeV2> {
  const jointChange = (): ConfChangeV2 => {
    const voterIds = votersOf(replica).map((voter) => voter.id);
    return { changes, transition: ConfChangeTransition.JointImplicit, context: withChangeId(id, context, voterIds) };
  };
  if (isJoint) return jointChange();
  const first = must(changes[0]);
  const member = replica.machine.membership.member(first.nodeId);
  const isNewVoter = first.type === ConfChangeType.AddNode && !member;
  const isSimple =
    (isNewVoter && !hasStartedQuorum(votersOf(replica), 1)) ||
    first.type === ConfChangeType.AddLearnerNode ||
    first.type === ConfChangeType.UpdateNode ||
    (first.type === ConfChangeType.RemoveNode && member?.isLearner === true);
  const replaced = changes[1]?.nodeId;
  const canUseJoint = (): Promise<boolean> =>
    replaced === undefined ? peerVersions.allAreKvorum(isNewVoter) : peerVersions.canSwap(first.nodeId, replaced);
  if (!isSimple && (await canUseJoint())) return jointChange();
  if (changes.length > 1) throw new DomainError("not-capable", { detail: SWAP_ADVICE });
  return { ...first, id, context };
}

/**
 * Adds the proposer's request ID to the context, because ConfChangeV2, unlike ConfChange, has no ID field. Also adds
 * the voters against which the change was checked (`among`), because another member may change the voters before this
 * change is applied.
 */
function withChangeId(id: bigint, context: Uint8Array | undefined, voterIds: readonly NodeId[]): Uint8Array {
  const text = context === undefined ? "{}" : decodeUtf8(context);
  const separator = text === "{}" ? "" : ",";
  return encoder.encode(`${text.slice(0, -1)}${separator}"changeId":${String(id)},"among":[${voterIds.join(",")}]}`);
}

/** Returns the request ID that `buildConfChange` has put into a change. */
export function changeId(change: ConfChange | ConfChangeV2): bigint | undefined {
  if ("id" in change) return change.id;
  const match = change.context && CHANGE_ID.exec(decodeUtf8(change.context));
  return match ? BigInt(must(match[1])) : undefined;
}
