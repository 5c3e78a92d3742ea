import { memberJson } from "../../../state/cluster/member-json.ts";
import type { Member } from "../../../state/cluster/member.ts";
import { memberId } from "../../data-dir/bootstrap/member-id.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import { SHARED_URL_FIELD } from "../../../lib/proto/kvorum-only.ts";
import { ConfChangeType, type ConfChangeSingle } from "../../../lib/proto/raft-message.ts";

/** A new member, and the parts of the change that adds it. */
export interface MemberAddition {
  readonly member: Member;
  readonly changes: readonly ConfChangeSingle[];
  readonly context: Uint8Array;
}

/** Describes a member that joins a running cluster. Its ID depends on the time, as in etcd. */
export function memberAddition(
  clock: Clock,
  fields: Omit<Member, "id" | "name" | "clientUrls">,
  sharesPeerUrl = false,
): MemberAddition {
  const id = memberId(fields.peerUrls, "", Math.floor(clock.unixMs() / 1000));
  const member = { ...fields, id, peerUrls: fields.peerUrls.toSorted(), name: "", clientUrls: [] };
  const type = member.isLearner ? ConfChangeType.AddLearnerNode : ConfChangeType.AddNode;
  const json = sharesPeerUrl ? `${memberJson(member).slice(0, -1)},${SHARED_URL_FIELD}}` : memberJson(member);
  return { member, changes: [{ type, nodeId: id }], context: new TextEncoder().encode(json) };
}
