import { create } from "@bufbuild/protobuf";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Node } from "../../../member/assembly/node.ts";
import {
  MemberAddResponseSchema,
  MemberListResponseSchema,
  MemberPromoteResponseSchema,
  MemberRemoveResponseSchema,
  MemberUpdateResponseSchema,
  type Cluster,
} from "../../../lib/proto/gen/rpc_pb.js";
import type { Implementation } from "../../../lib/rpc/service.ts";
import type { Access } from "../access.ts";
import { consistencyLevels, awaitConsistency } from "../consistency-levels.ts";
import { refuseOnLearner } from "../refusals.ts";
import { memberHeader, memberMessage, memberMessages } from "./member-message.ts";
import { checkPeerUrls, MAX_PEER_URLS } from "./peer-urls.ts";

/** etcd's Cluster service: lists, adds, removes, updates and promotes members. */
export function clusterService(node: Node, access: Access): Implementation<typeof Cluster> {
  const responseFields = () => ({ header: memberHeader(node), members: memberMessages(node) });
  return {
    async memberAdd(request, call) {
      refuseOnLearner(node);
      checkPeerUrls(request.peerURLs);
      await access.requireAdmin(call);
      const member = await node.members.add(request.peerURLs, request.isLearner, call);
      return create(MemberAddResponseSchema, { ...responseFields(), member: memberMessage(member) });
    },
    async memberRemove(request, call) {
      refuseOnLearner(node);
      await access.requireAdmin(call);
      await node.members.remove(request.ID, call);
      return create(MemberRemoveResponseSchema, responseFields());
    },
    async memberUpdate(request, call) {
      refuseOnLearner(node);
      await access.requireAdmin(call);
      // etcd looks up the member first, so member-not-found takes precedence over invalid URLs. For a known member,
      // etcd would accept any URLs and fail later.
      const isKnown = node.machine.membership.member(request.ID) !== undefined;
      if (isKnown || request.peerURLs.length > MAX_PEER_URLS) checkPeerUrls(request.peerURLs);
      await node.members.update(request.ID, request.peerURLs, call);
      return create(MemberUpdateResponseSchema, responseFields());
    },
    async memberList(request, call) {
      refuseOnLearner(node);
      await access.requireCaller(call);
      await awaitConsistency(node, consistencyLevels["/etcdserverpb.Cluster/MemberList"](request), call);
      return create(MemberListResponseSchema, responseFields());
    },
    async memberPromote(request, call) {
      refuseOnLearner(node);
      await access.requireAdmin(call);
      await node.members.promote(request.ID, call, access.tokenToForward(call));
      // The leader has applied the promotion. Wait until this member has applied it too, so that the response shows it.
      await node.linearizable().catch((error: unknown) => {
        if (!(error instanceof DomainError)) throw error;
      });
      return create(MemberPromoteResponseSchema, responseFields());
    },
  };
}
