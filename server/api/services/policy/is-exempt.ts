import type { Caller } from "../../../state/auth/caller.ts";
import type { Node } from "../../../member/assembly/node.ts";
import { MAINTENANCE_MARK } from "../../../lib/rpc/maintenance-mark.ts";
import type { CallContext } from "../../../lib/rpc/service.ts";

/** Checks whether a call is exempt from quotas and rate limits. */
export function isExempt(node: Node, call: CallContext, caller: Caller): boolean {
  return call.metadata(MAINTENANCE_MARK) === "true" && node.machine.auth.rights.isAdmin(caller);
}
