import { Lease, type LeaseKeepAliveRequest, type LeaseKeepAliveResponse } from "../../../lib/proto/gen/rpc_pb.js";
import type { Implementation, StreamCall } from "../../../lib/rpc/service.ts";
import { tokenOf } from "../../../lib/rpc/token-of.ts";
import type { KeyNamespace } from "../keys/key-namespace.ts";
import type { LeaderWatch } from "../upstream/leader-watch.ts";
import { LeaseRenewals } from "../upstream/lease-renewals.ts";
import type { Upstream } from "../upstream/upstream.ts";

/** The maximum number of lease renewals in flight for one client stream. */
const MAX_OUTSTANDING_RENEWALS = 1000;

/** The dependencies of the proxy's Lease service. */
export interface LeaseProxyDependencies {
  readonly upstream: Upstream;
  readonly namespace: KeyNamespace | undefined;
  readonly leader: LeaderWatch;
}

/**
 * Creates the proxy's Lease service. Callers without a token share an upstream stream, and a lease's key list includes
 * only keys in the namespace.
 */
export function leaseProxy({ upstream, namespace, leader }: LeaseProxyDependencies): Implementation<typeof Lease> {
  const { leaseGrant, leaseRevoke, leaseTimeToLive, leaseLeases } = Lease.method;
  const anonymousRenewals = new LeaseRenewals(upstream, undefined);
  return {
    leaseGrant: (request, call) => upstream.unary(leaseGrant, request, call),
    leaseRevoke: (request, call) => upstream.unary(leaseRevoke, request, call),
    leaseLeases: (request, call) => upstream.unary(leaseLeases, request, call),
    async leaseTimeToLive(request, call) {
      const response = await upstream.unary(leaseTimeToLive, request, call);
      if (namespace) response.keys = response.keys.flatMap((key) => namespace.stripPrefix(key) ?? []);
      return response;
    },
    async leaseKeepAlive(call) {
      const token = tokenOf(call);
      // A member's stream outlasts its token, so sharing one would let an expired token start new renewals.
      const renewals = token === undefined ? anonymousRenewals : new LeaseRenewals(upstream, token);
      const guard = leader.guard(call);
      renewals.join();
      try {
        await Promise.race([keepAlive(call, renewals), ...(guard ? [guard.lost] : [])]);
      } finally {
        guard?.stop();
        renewals.leave();
      }
    },
  };
}

/**
 * Renews the leases that the client requests, concurrently. Returns when the client has stopped sending and all
 * renewals have a response, or when the call is canceled. Throws if a renewal fails.
 */
async function keepAlive(
  call: StreamCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse>,
  renewals: LeaseRenewals,
): Promise<void> {
  const failed = Promise.withResolvers<never>();
  failed.promise.catch(() => undefined);
  const outstanding = new Set<Promise<void>>();
  const renew = async (id: bigint): Promise<void> => {
    try {
      if (!call.send(await renewals.renew(id))) await call.drained();
    } catch (error) {
      failed.reject(error);
    }
  };
  const readRequests = async (): Promise<void> => {
    for await (const { ID } of call.requests) {
      const renewal = renew(ID).finally(() => outstanding.delete(renewal));
      outstanding.add(renewal);
      if (outstanding.size >= MAX_OUTSTANDING_RENEWALS) await Promise.race(outstanding);
    }
    await Promise.all(outstanding);
  };
  const canceled = new Promise<void>((resolve) => {
    call.onCancelled(resolve);
  });
  await Promise.race([readRequests(), failed.promise, canceled]);
}
