import { create, isMessage, toBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { ANONYMOUS_CALLER, type Caller } from "../../state/auth/caller.ts";
import { InternalRaftRequestSchema } from "../../lib/proto/gen/raft_internal_pb.js";
import { PutRequestSchema, TxnRequestSchema } from "../../lib/proto/gen/rpc_pb.js";
import { encodePutEntry, encodeTxnEntry, type EntryOrigin } from "../../lib/proto/entry-codec.ts";

/** An operation on the replicated state, as its proposer specifies it. */
export type Command = Omit<MessageInitShape<typeof InternalRaftRequestSchema>, "header" | "ID" | "$typeName">;

/**
 * Encodes a command as the data of a log entry, on behalf of `caller`. The bytes depend only on the values of the known
 * fields, and are those that etcd writes for them. Members may disagree about any other encoding: etcd 3.6.16 takes a
 * `range_end` that is present but empty for "all later keys", and a newer etcd may act on a field that is unknown here.
 */
export function encodeCommand(command: Command, id: bigint, caller: Caller | undefined): Uint8Array {
  const { username, revision } = caller ?? ANONYMOUS_CALLER;
  const authRevision = BigInt(revision);
  const encoded = tryFastEncode(command, { id, username, authRevision });
  if (encoded) return encoded;
  const header = { ID: id, username, authRevision };
  return toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, { ...command, header }), {
    writeUnknownFields: false,
  });
}

function tryFastEncode({ put, txn }: Command, origin: EntryOrigin): Uint8Array | undefined {
  if (isMessage(put, PutRequestSchema)) return encodePutEntry(put, origin);
  return isMessage(txn, TxnRequestSchema) ? encodeTxnEntry(txn, origin) : undefined;
}
