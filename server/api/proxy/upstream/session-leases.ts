import { create } from "@bufbuild/protobuf";
import { Lease, LeaseGrantRequestSchema, LeaseRevokeRequestSchema } from "../../../lib/proto/gen/rpc_pb.js";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import { LeaseRenewals } from "./lease-renewals.ts";
import type { Upstream } from "./upstream.ts";

/** A lease that the cluster has granted. */
export interface GrantedLease {
  readonly leaseId: bigint;
  readonly ttlSeconds: number;
  /** The cluster's revision at the time of the grant. */
  readonly revision: bigint;
}

/** Manages the proxy's own leases, which it grants and renews without credentials. */
export interface SessionLeases {
  grant(ttlSeconds: number): Promise<GrantedLease>;
  /** Renews a lease and returns its remaining TTL in seconds, or 0 if it has expired or was revoked. */
  renew(leaseId: bigint): Promise<number>;
  revoke(leaseId: bigint): Promise<void>;
}

/** Creates a `SessionLeases` that uses the upstream cluster. */
export function sessionLeases(upstream: Upstream): SessionLeases {
  const { leaseGrant, leaseRevoke } = Lease.method;
  const renewals = new LeaseRenewals(upstream, undefined);
  renewals.join();
  return {
    async grant(ttlSeconds) {
      const request = create(LeaseGrantRequestSchema, { TTL: BigInt(ttlSeconds) });
      const { ID, TTL, error, header } = await upstream.unary(leaseGrant, request);
      if (error !== "") throw new RpcError(Code.UNKNOWN, error);
      return { leaseId: ID, ttlSeconds: Number(TTL), revision: header?.revision ?? 0n };
    },
    async renew(leaseId) {
      const { TTL } = await renewals.renew(leaseId);
      return Number(TTL);
    },
    async revoke(leaseId) {
      await upstream.unary(leaseRevoke, create(LeaseRevokeRequestSchema, { ID: leaseId }));
    },
  };
}
