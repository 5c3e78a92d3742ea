import { DomainError } from "../base/domain-error.ts";
import { NO_NODE } from "../base/ids.ts";
import type { BoundMethod, CallContext, StreamCall, StreamHandler } from "../rpc/service.ts";
import { LeaderBoundCall, type LeaderSource } from "./leader-bound-call.ts";

/**
 * Rejects calls that require a leader (clientv3's WithRequireLeader) while there is none, and cancels their streams if
 * the leader is lost later. The client can then try another member instead of waiting in vain (etcd's v3rpc
 * interceptor).
 */
export function requireLeader(node: LeaderSource, methods: readonly BoundMethod[]): readonly BoundMethod[] {
  return methods.map((method) => {
    if (method.kind === "unary") {
      const { handle } = method;
      return {
        ...method,
        handle: (request, call) => {
          checkLeader(node, call);
          return handle(request, call);
        },
      };
    }
    const { handle } = method;
    return {
      ...method,
      handle: async (call: StreamCall<unknown, unknown>) => {
        checkLeader(node, call);
        if (needsLeader(call)) await runWhileLeaderExists(node, call, handle);
        else await handle(call);
      },
    };
  });
}

async function runWhileLeaderExists(
  node: LeaderSource,
  call: StreamCall<unknown, unknown>,
  handle: StreamHandler<unknown, unknown>,
): Promise<void> {
  const leaderBoundCall = new LeaderBoundCall(node, call);
  try {
    await Promise.race([leaderBoundCall.leaderLost, handle(leaderBoundCall)]);
  } finally {
    leaderBoundCall.release();
  }
}

/** Checks whether the client requires a leader for this call. */
function needsLeader(call: CallContext): boolean {
  return call.metadata("hasleader") === "true";
}

function checkLeader(node: LeaderSource, call: CallContext): void {
  if (node.leadership.leader === NO_NODE && needsLeader(call)) throw new DomainError("no-leader");
}
