import type { ResponseHeader } from "../proto/gen/rpc_pb.js";
import { WireResponse } from "../mvcc/wire-response.ts";
import type { Node } from "../node/node.ts";
import type { RequestContext } from "../replica/proposals.ts";

/** A header as most answers have it: who answers, in which term, at which revision of the store. */
export function headerOf(node: Node, revision = node.machine.mvcc.currentRevision): ResponseHeader {
  return {
    $typeName: "etcdserverpb.ResponseHeader",
    clusterId: node.clusterId,
    memberId: node.selfId,
    revision: BigInt(revision),
    raftTerm: BigInt(node.raftStatus.term),
  };
}

/** Completes an answer: its header, and its form on the wire, with pauses if it is a large one. */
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

/** Completes the header of an answer that the state machine made: it knows only the revision. */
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
