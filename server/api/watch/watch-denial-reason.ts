import { DomainError } from "../../base/domain-error.ts";
import type { Node } from "../../node/node.ts";
import type { WatchCreateRequest } from "../../proto/gen/rpc_pb.js";
import { faultStatus } from "../../rpc/fault-status.ts";
import type { CallContext } from "../../rpc/service.ts";
import type { Access } from "../access.ts";
import { watchStartKey } from "./watch-stream.ts";

/** The name of each fault's status code, as Go prints it. Any other fault is reported as permission-denied. */
const CODE_NAMES = {
  "invalid-auth-token": "Unauthenticated",
  "auth-old-revision": "InvalidArgument",
  "user-empty": "InvalidArgument",
  "permission-denied": "PermissionDenied",
  "rate-limited": "ResourceExhausted",
  "too-many-watches": "ResourceExhausted",
} as const;

/**
 * Checks whether the client may read the keys of a watch request. Returns undefined if it may. Otherwise returns the
 * reason for denial, in the wording that Go clients match on. A denial does not close the stream: the client gets a
 * watch that is canceled immediately with that reason. Permissions are checked only when a watch is created.
 */
export function watchDenialReason(
  node: Node,
  access: Access,
  call: CallContext,
  request: WatchCreateRequest,
): string | undefined | Promise<string | undefined> {
  if (access.isEnabled) return checkWatchPermission(node, access, call, request);
  call.audit?.onWatch(request);
  return undefined;
}

async function checkWatchPermission(
  node: Node,
  access: Access,
  call: CallContext,
  request: WatchCreateRequest,
): Promise<string | undefined> {
  try {
    const caller = await access.caller(call);
    node.machine.auth.rights.checkRead(caller, { key: watchStartKey(request), rangeEnd: request.rangeEnd });
    call.audit?.onWatch(request);
    return undefined;
  } catch (error) {
    if (!(error instanceof DomainError)) throw error;
    call.audit?.onWatch(request, error);
    return watchRefusalReason(error);
  }
}

/** Returns the cancel reason of a watch that is refused with this error. */
export function watchRefusalReason(error: DomainError): string {
  const fault = error.fault in CODE_NAMES ? (error.fault as keyof typeof CODE_NAMES) : "permission-denied";
  const detail = error.detail === undefined ? "" : ` ${error.detail}`;
  return `rpc error: code = ${CODE_NAMES[fault]} desc = ${faultStatus[fault][1]}${detail}`;
}
