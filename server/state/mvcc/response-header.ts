import type { Revision } from "../../lib/base/ids.ts";
import type { ResponseHeader } from "../../lib/proto/gen/rpc_pb.js";

/**
 * Creates a header with only the revision. The code that sends the response fills in the cluster ID, member ID and
 * term.
 */
export function revisionHeader(revision: Revision): ResponseHeader {
  return {
    $typeName: "etcdserverpb.ResponseHeader",
    clusterId: 0n,
    memberId: 0n,
    revision: BigInt(revision),
    raftTerm: 0n,
  };
}
