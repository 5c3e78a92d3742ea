import { create } from "@bufbuild/protobuf";
import { checkLeaseReadable, checkLeaseWritable } from "../../state/apply/key-permissions.ts";
import type { Caller } from "../../state/auth/caller.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { LeaseId } from "../../lib/base/ids.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { Fetching } from "../../state/mvcc/fetching.ts";
import { RECORD_OVERHEAD_BYTES } from "../../state/mvcc/key-version.ts";
import type { Node } from "../../member/assembly/node.ts";
import {
  LeaseTimeToLiveResponseSchema,
  type Lease,
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseRevokeResponse,
} from "../../lib/proto/gen/rpc_pb.js";
import type { CallContext, Implementation } from "../../lib/rpc/service.ts";
import type { Access } from "./access.ts";
import { KeepAliveStreams } from "./keep-alive-streams.ts";
import { LeaseKeysWireResponse, LeaseListWireResponse, SLICE_LEASES } from "./lease-responses.ts";
import { finalizeResponse, headerOf } from "./header.ts";
import { refuseOnLearner } from "./refusals.ts";
import { write } from "./write.ts";

/** Lease IDs that the server chooses are positive int64 values. */
const MAX_POSITIVE_INT64 = (1n << 63n) - 1n;
/** The memory of a lease in the arrays that sort and list it. */
const LISTED_LEASE_BYTES = 48;

/** etcd's Lease service: grants, revokes, renews and lists leases. */
export function leaseService(node: Node, access: Access, nextId: () => bigint): Implementation<typeof Lease> {
  const streams = new KeepAliveStreams(
    {
      authorize: (id, call) => (access.isEnabled ? authorizeRenewal(node, access, call, id) : undefined),
      renew: (id, call) => renew(node, call, id),
    },
    node.clock,
  );
  return {
    leaseGrant(request, call) {
      refuseOnLearner(node);
      // The ID is chosen before the proposal, because applying must give the same result on every member.
      if (request.ID === 0n) request.ID = nextId() & MAX_POSITIVE_INT64;
      return write<LeaseGrantResponse>(node, access, call, { leaseGrant: request });
    },
    leaseRevoke(request, call) {
      refuseOnLearner(node);
      return write<LeaseRevokeResponse>(node, access, call, { leaseRevoke: request });
    },
    async leaseKeepAlive(call) {
      refuseOnLearner(node);
      await streams.serve(call);
    },
    async leaseTimeToLive(request, call) {
      refuseOnLearner(node);
      const caller = await access.requireCaller(call);
      const { revision } = node.machine.auth;
      if (request.keys) await node.read(checkLeasePermission(node, checkLeaseReadable, caller, request.ID), call);
      if (request.keys) await node.reserveMemory(call, keyListBytes(node, request.ID));
      const notFoundResponse = { header: headerOf(node), ID: request.ID, TTL: -1n };
      try {
        const { ttl, grantedTtl, keys } = await node.leases.timeToLive(request.ID, request.keys, call);
        const { auth } = node.machine;
        if (request.keys && auth.isEnabled && auth.revision !== revision) throw new DomainError("auth-old-revision");
        const numbers = { ID: request.ID, TTL: BigInt(ttl), grantedTTL: BigInt(grantedTtl) };
        return await finalizeResponse(node, new LeaseKeysWireResponse(headerOf(node), numbers, keys), call);
      } catch (error) {
        if (isUnknownLease(error)) return create(LeaseTimeToLiveResponseSchema, notFoundResponse);
        throw error;
      }
    },
    async leaseLeases(_request, call) {
      refuseOnLearner(node);
      const caller = await access.requireCaller(call);
      await node.reserveMemory(call, node.machine.lessor.leaseCount * LISTED_LEASE_BYTES);
      return node.read(listLeases(node, caller), call);
    },
  };
}

/** Estimates the memory of a lease's keys before they are encoded. A follower goes by its own copy of the lease. */
function keyListBytes({ machine: { lessor } }: Node, id: LeaseId): number {
  return lessor.keyCountOf(id) * (RECORD_OVERHEAD_BYTES + lessor.memory.meanKeyLength);
}

/** Lists all leases. Throws unless the caller may read the keys of every lease. */
function* listLeases(node: Node, caller: Caller): Fetching<LeaseListWireResponse> {
  const ids: LeaseId[] = [];
  for (const { id } of yield* node.machine.lessor.list()) {
    yield* checkLeasePermission(node, checkLeaseReadable, caller, id);
    ids.push(id);
    if (ids.length % SLICE_LEASES === 0) yield;
  }
  const response = new LeaseListWireResponse(headerOf(node), ids);
  yield* response.encode();
  return response;
}

async function authorizeRenewal(node: Node, access: Access, call: CallContext, id: LeaseId): Promise<void> {
  await node.read(checkLeasePermission(node, checkLeaseWritable, await access.requireCaller(call), id), call);
}

/** Renews a lease. An unknown lease gets TTL 0. */
async function renew(node: Node, call: CallContext, ID: LeaseId): Promise<LeaseKeepAliveResponse> {
  let ttl = 0;
  // Build the header before the renewal. Otherwise the response could report a successful renewal at a revision at
  // which the lease has already been revoked.
  const header = headerOf(node);
  try {
    ttl = await node.leases.renew(ID, call);
  } catch (error) {
    if (!isUnknownLease(error)) throw error;
  }
  return { $typeName: "etcdserverpb.LeaseKeepAliveResponse", header, ID, TTL: BigInt(ttl) };
}

/**
 * Checks a caller's permission for a lease's keys. If a large write is partly applied, waits for it to finish first.
 */
function* checkLeasePermission(
  node: Node,
  check: typeof checkLeaseReadable,
  caller: Caller,
  id: LeaseId,
): Slices<void> {
  while (node.machine.lessor.isChanging) yield;
  check(node.machine, caller, id);
}

function isUnknownLease(error: unknown): boolean {
  return error instanceof DomainError && error.fault === "lease-not-found";
}
