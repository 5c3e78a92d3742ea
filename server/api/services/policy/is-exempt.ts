import type { Caller } from "../../auth/caller.ts";
import type { Node } from "../../node/node.ts";
import { MAINTENANCE_MARK } from "../../rpc/maintenance-mark.ts";
import type { CallContext } from "../../rpc/service.ts";

/** Checks whether a call is exempt from quotas and rate limits. */
export function isExempt(node: Node, call: CallContext, caller: Caller): boolean {
  return call.metadata(MAINTENANCE_MARK) === "true" && node.machine.auth.rights.isAdmin(caller);
}
