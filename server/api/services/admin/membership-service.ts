import { create } from "@bufbuild/protobuf";
import type { Node } from "../../../member/assembly/node.ts";
import {
  ReplaceResponse_Phase as Phase,
  ReplaceResponseSchema,
  type Membership,
} from "../../../lib/proto/gen/kvorum_membership_pb.js";
import { MemberAddResponseSchema, MemberListResponseSchema } from "../../../lib/proto/gen/rpc_pb.js";
import type { Implementation } from "../../../lib/rpc/service.ts";
import type { Access } from "../access.ts";
import { refuseOnLearner } from "../refusals.ts";
import { memberHeader, memberMessage, memberMessages } from "./member-message.ts";
import { checkPeerUrls } from "./peer-urls.ts";

/**
 * Kvorum's own Membership service. Its Replace RPC adds a learner and then swaps it for an existing member in one joint
 * configuration change, which etcd's Cluster service cannot do. The other RPCs manage a standby.
 */
export function membershipService(node: Node, access: Access): Implementation<typeof Membership> {
  return {
    async replace(request, call) {
      refuseOnLearner(node);
      await access.requireAdmin(call);
      checkPeerUrls(request.peerUrls);
      const { phase, successor } = await node.members.replace(request.memberId, request.peerUrls, call);
      return create(ReplaceResponseSchema, {
        header: memberHeader(node),
        phase: phase === "replaced" ? Phase.REPLACED : Phase.LEARNER,
        successor: memberMessage(successor),
        members: memberMessages(node),
      });
    },
    async addStandby(request, call) {
      refuseOnLearner(node);
      await access.requireAdmin(call);
      checkPeerUrls(request.peerUrls);
      const member = memberMessage(await node.members.standby.add(request.peerUrls, call));
      return create(MemberAddResponseSchema, { header: memberHeader(node), member, members: memberMessages(node) });
    },
    async switchover(request, call) {
      refuseOnLearner(node);
      await access.requireAdmin(call);
      await node.members.standby.switchOver(request.number, call);
      return create(MemberListResponseSchema, { header: memberHeader(node), members: memberMessages(node) });
    },
  };
}
