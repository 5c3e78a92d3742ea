import type { AuthStore } from "../auth/auth-store.ts";
import type { Caller } from "../auth/caller.ts";
import { bytesOf } from "../../lib/base/byte-string.ts";
import type { LeaseId } from "../../lib/base/ids.ts";
import type { Lessor } from "../lease/lessor.ts";
import type { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from "../../lib/proto/gen/rpc_pb.js";

/** The state that permission checks read. */
export interface PermissionSources {
  readonly auth: AuthStore;
  readonly lessor: Lessor;
}

/** The empty range end, which denotes a single key. */
const SINGLE_KEY = new Uint8Array();

/**
 * Checks the permissions for a put. It needs write permission for its key, and read permission if it requests the
 * previous value. A put with a lease also needs write permission for all of the lease's keys. Otherwise a user could
 * attach keys to a lease that the user may not revoke (etcd apply/apply_auth.go).
 */
export function checkPutPermitted(sources: PermissionSources, caller: Caller, request: PutRequest): void {
  const { rights } = sources.auth;
  const keys = { key: request.key, rangeEnd: SINGLE_KEY };
  rights.checkWrite(caller, keys);
  checkLeaseWritable(sources, caller, request.lease);
  if (request.prevKv) rights.checkRead(caller, keys);
}

/**
 * Checks the permissions for a deletion. It needs write permission, and also read permission if it requests the
 * previous values.
 */
export function checkDeletePermitted({ auth }: PermissionSources, caller: Caller, request: DeleteRangeRequest): void {
  auth.rights.checkWrite(caller, request);
  if (request.prevKv) auth.rights.checkRead(caller, request);
}

/** Checks the permissions for all compares and for all operations of both branches, regardless of which branch runs. */
export function checkTxnPermitted(sources: PermissionSources, caller: Caller, request: TxnRequest): void {
  for (const compare of request.compare) sources.auth.rights.checkRead(caller, compare);
  for (const operation of request.success) checkOperation(sources, caller, operation);
  for (const operation of request.failure) checkOperation(sources, caller, operation);
}

/**
 * Checks for write permission on every key of a lease, which is required to revoke or renew it. The check does not
 * reveal whether the lease exists.
 */
export function checkLeaseWritable(sources: PermissionSources, caller: Caller, lease: LeaseId): void {
  checkLeaseKeys(sources, caller, lease, "write");
}

/** Checks for read permission on every key of a lease, which is required to list its keys. */
export function checkLeaseReadable(sources: PermissionSources, caller: Caller, lease: LeaseId): void {
  checkLeaseKeys(sources, caller, lease, "read");
}

function checkLeaseKeys(
  { auth, lessor }: PermissionSources,
  caller: Caller,
  lease: LeaseId,
  accessType: "read" | "write",
): void {
  const { rights } = auth;
  if (rights.isAdmin(caller)) return;
  // The cache key covers everything that the result depends on, other than the attached key itself.
  const cacheKey = `${accessType} ${String(auth.revision)} ${String(caller.revision)} ${caller.username}`;
  lessor.checkKeys(lease, cacheKey, (name) => {
    const keys = { key: bytesOf(name), rangeEnd: SINGLE_KEY };
    if (accessType === "read") rights.checkRead(caller, keys);
    else rights.checkWrite(caller, keys);
  });
}

function checkOperation(sources: PermissionSources, caller: Caller, { request }: RequestOp): void {
  switch (request.case) {
    case "requestRange":
      return sources.auth.rights.checkRead(caller, request.value);
    case "requestPut":
      return checkPutPermitted(sources, caller, request.value);
    case "requestDeleteRange":
      return checkDeletePermitted(sources, caller, request.value);
    case "requestTxn":
      return checkTxnPermitted(sources, caller, request.value);
    case undefined:
      return;
  }
}
