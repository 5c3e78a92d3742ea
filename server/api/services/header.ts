import type { ResponseHeader } from "../../lib/proto/gen/rpc_pb.js";
import { WireResponse } from "../../state/mvcc/wire-response.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { RequestContext } from "../../member/tasks/proposals.ts";

/** Returns the standard response header: the cluster and member IDs, the Raft term and the store revision. */
export function headerOf(node: Node, revision = node.machine.mvcc.currentRevision): ResponseHeader {
  return {
    $typeName: "etcdserverpb.ResponseHeader",
    clusterId: node.clusterId,
    memberId: node.selfId,
    revision: BigInt(revision),
    raftTerm: BigInt(node.raftStatus.term),
  };
}

/** Completes a response's header. If the response is a `WireResponse`, also encodes it, in time slices if it is large. */
export function finalizeResponse<T extends { header?: ResponseHeader | undefined }>(
  node: Node,
  response: T,
  context?: RequestContext,
): T | Promise<T> {
  const withHeader = completeHeader(node, response);
  if (!(withHeader instanceof WireResponse)) return withHeader;
  const encoding = node.read(withHeader.encode(), context);
  return encoding instanceof Promise ? encoding.then(() => withHeader) : withHeader;
}

/** Completes the header of a response from the state machine, which sets only the revision. */
export function completeHeader<T extends { header?: ResponseHeader | undefined }>(node: Node, response: T): T {
  const { header } = response;
  if (!header) {
    response.header = headerOf(node);
    return response;
  }
  header.clusterId = node.clusterId;
  header.memberId = node.selfId;
  header.raftTerm = BigInt(node.raftStatus.term);
  return response;
}
