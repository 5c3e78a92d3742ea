import type { Node } from "../../../member/assembly/node.ts";
import type { LeaseGrantRequest } from "../../../lib/proto/gen/rpc_pb.js";
import type { UnaryHandler } from "../../../lib/rpc/service.ts";
import { isInterruption } from "../audit/call-auditor.ts";
import { NO_KEYS, type RequestLimiter } from "./request-limiter.ts";

/** How long a grant that was canceled or timed out keeps its place, because the cluster may still apply it. */
const LATE_GRANT_MS = 10_000;

type Handle = UnaryHandler<unknown, unknown>;

/** Counts the leases that LeaseGrant creates for their user, and refuses a grant beyond the user's limit. */
export function limitLeases(node: Node, limiter: RequestLimiter, handle: Handle): Handle {
  const limited: Handle = async (request, call) => {
    const [user] = await limiter.demands(call, NO_KEYS);
    if (!user) return handle(request, call);
    const settle = limiter.reserveLease(user.account);
    const settleByLookup = (): void => {
      // The service has filled in the ID by now.
      const { ID } = request as LeaseGrantRequest;
      settle(node.machine.lessor.lookup(ID) ? ID : undefined);
    };
    try {
      const response = await handle(request, call);
      settleByLookup();
      return response;
    } catch (error) {
      if (call.isCancelled || isInterruption(error)) node.clock.after(LATE_GRANT_MS, settleByLookup);
      else settle(undefined);
      throw error;
    }
  };
  return (request, call) => (limiter.hasUsers ? limited : handle)(request, call);
}
