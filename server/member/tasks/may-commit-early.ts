import { InternalRaftRequestSchema } from "../../lib/proto/gen/raft_internal_pb.js";
import { WireError } from "../../lib/proto/wire-error.ts";
import { WireReader } from "../../lib/proto/wire.ts";

const { header, ID, put, deleteRange, txn, leaseGrant } = InternalRaftRequestSchema.field;
const ALLOWED_FIELDS: ReadonlySet<number> = new Set(
  [header, ID, put, deleteRange, txn, leaseGrant].map(({ number }) => number),
);

/**
 * Checks whether a follower may commit a request, and respond to its client, before the leader knows of the commit.
 *
 * Only writes of keys and grants of leases qualify. The leader renews leases, checks permissions and acts on alarms
 * without a read index, so it must be the first to commit any other request.
 */
export function mayCommitEarly(data: Uint8Array): boolean {
  const reader = new WireReader(data);
  try {
    while (!reader.done) {
      const tag = reader.tag();
      if (!ALLOWED_FIELDS.has(tag >>> 3)) return false;
      reader.skip(tag, 0);
    }
    return true;
  } catch (error) {
    if (error instanceof WireError) return false;
    throw error;
  }
}
