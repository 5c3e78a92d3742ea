import type { Revision } from "../../lib/base/ids.ts";
import { resolvedDeferred, type Deferred } from "../mvcc/deferred.ts";
import { revisionHeader } from "../mvcc/response-header.ts";
import type { ResponseOp } from "../../lib/proto/gen/rpc_pb.js";
import { deletionResponse, putResponse } from "./kv-operations.ts";

type DeferredResponseOp = Deferred<ResponseOp>;

/**
 * Caches the put and delete responses of one transaction that contain no keys. A transaction may have tens of thousands
 * of such responses, but only a few distinct ones. Identical responses therefore share one object, which is encoded
 * once.
 */
export class TxnResponseCache {
  /** The revision of the cached responses. It advances with the transaction's first change. */
  #revision: Revision = -1;
  #put: DeferredResponseOp | undefined;
  #deletion: DeferredResponseOp | undefined;
  #nothingDeleted: DeferredResponseOp | undefined;

  put(revision: Revision): DeferredResponseOp {
    this.#setRevision(revision);
    return (this.#put ??= putResponseOp(revision));
  }

  deletion(revision: Revision, isDeleted: boolean): DeferredResponseOp {
    this.#setRevision(revision);
    if (isDeleted) return (this.#deletion ??= deletionResponseOp(revision, 1n));
    return (this.#nothingDeleted ??= deletionResponseOp(revision, 0n));
  }

  #setRevision(revision: Revision): void {
    if (revision === this.#revision) return;
    this.#revision = revision;
    this.#put = undefined;
    this.#deletion = undefined;
    this.#nothingDeleted = undefined;
  }
}

/** Wraps a response in a `ResponseOp`, the element type of a Txn response. */
export function responseOp(response: ResponseOp["response"]): ResponseOp {
  return { $typeName: "etcdserverpb.ResponseOp", response };
}

function putResponseOp(revision: Revision): DeferredResponseOp {
  return resolvedDeferred(responseOp({ case: "responsePut", value: putResponse(revisionHeader(revision)) }));
}

function deletionResponseOp(revision: Revision, deleted: bigint): DeferredResponseOp {
  const value = deletionResponse(revisionHeader(revision), deleted);
  return resolvedDeferred(responseOp({ case: "responseDeleteRange", value }));
}
