import { create } from "@bufbuild/protobuf";
import type { Member } from "../../../state/cluster/member.ts";
import { MemberSchema, ResponseHeaderSchema, type Member as MemberMessage } from "../../../lib/proto/gen/rpc_pb.js";
import type { Node } from "../../../member/assembly/node.ts";

/** Converts a member to the Cluster service's protobuf message. */
export function memberMessage(member: Member): MemberMessage {
  return create(MemberSchema, {
    ID: member.id,
    name: member.name,
    peerURLs: [...member.peerUrls],
    clientURLs: [...member.clientUrls],
    isLearner: member.isLearner,
  });
}

/** Returns all members in this member's applied state, as protobuf messages. */
export function memberMessages(node: Node): MemberMessage[] {
  return node.members.list().map(memberMessage);
}

/** Returns the header for a membership response, which carries no revision. */
export function memberHeader(node: Node) {
  return create(ResponseHeaderSchema, {
    clusterId: node.clusterId,
    memberId: node.selfId,
    raftTerm: BigInt(node.raftStatus.term),
  });
}
