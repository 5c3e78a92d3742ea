import { create } from "@bufbuild/protobuf";
import { Cluster, MemberListResponseSchema } from "../../../lib/proto/gen/rpc_pb.js";
import type { Implementation } from "../../../lib/rpc/service.ts";
import type { RegisteredProxy } from "./proxy-registry.ts";
import type { Upstream } from "../upstream/upstream.ts";

/** The options that determine which members the proxy lists to its clients. */
export interface ClusterProxyOptions {
  readonly upstream: Upstream;
  /** This proxy. If it is undefined, clients see the real members. */
  readonly self: RegisteredProxy | undefined;
  /** Returns the proxies in this proxy's group, or an empty list if it has no group. */
  readonly proxies: () => readonly RegisteredProxy[];
}

/**
 * Creates the proxy's Cluster service. Membership changes are forwarded. If `self` is set, the member list contains the
 * proxies instead of the members, so that clients keep using the proxies.
 */
export function clusterProxy({ upstream, self, proxies }: ClusterProxyOptions): Implementation<typeof Cluster> {
  const { memberAdd, memberRemove, memberUpdate, memberList, memberPromote } = Cluster.method;
  return {
    memberAdd: (request, call) => upstream.unary(memberAdd, request, call),
    memberRemove: (request, call) => upstream.unary(memberRemove, request, call),
    memberUpdate: (request, call) => upstream.unary(memberUpdate, request, call),
    memberPromote: (request, call) => upstream.unary(memberPromote, request, call),
    memberList(request, call) {
      if (!self) return upstream.unary(memberList, request, call);
      const registered = proxies();
      const listedProxies = registered.length > 0 ? registered : [self];
      const members = listedProxies.map(({ name, address }) => ({ name, clientURLs: [address] }));
      return create(MemberListResponseSchema, { members });
    },
  };
}
