import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { LeaseId } from "../base/ids.ts";
import type { LeaseTimeToLive } from "../ports/network.ts";
import { LeaseInternalRequestSchema, LeaseInternalResponseSchema } from "../proto/gen/lease_pb.js";
import { LeaseKeepAliveRequestSchema, LeaseKeepAliveResponseSchema } from "../proto/gen/rpc_pb.js";

/** The messages by which a member asks the leader about a lease (`/leases`). */

export function encodeRenewRequest(id: LeaseId): Uint8Array {
  return toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID: id }));
}

/** Throws on what is no such message. */
export function decodeRenewRequest(bytes: Uint8Array): LeaseId {
  return fromBinary(LeaseKeepAliveRequestSchema, bytes).ID;
}

export function encodeRenewResponse(id: LeaseId, ttlSeconds: number): Uint8Array {
  const response = create(LeaseKeepAliveResponseSchema, { ID: id, TTL: BigInt(ttlSeconds) });
  return toBinary(LeaseKeepAliveResponseSchema, response);
}

/** Seconds that the lease has again. Throws on what is no such message. */
export function decodeRenewResponse(bytes: Uint8Array, id: LeaseId): number {
  const { ID, TTL } = fromBinary(LeaseKeepAliveResponseSchema, bytes);
  if (ID !== id) throw new Error("the response is for a different lease");
  return Number(TTL);
}

export function encodeTimeToLiveRequest(id: LeaseId, keys: boolean): Uint8Array {
  const request = create(LeaseInternalRequestSchema, { LeaseTimeToLiveRequest: { ID: id, keys } });
  return toBinary(LeaseInternalRequestSchema, request);
}

/** Throws on what is no such message. */
export function decodeTimeToLiveRequest(bytes: Uint8Array): { readonly id: LeaseId; readonly keys: boolean } {
  const { LeaseTimeToLiveRequest: request } = fromBinary(LeaseInternalRequestSchema, bytes);
  if (!request) throw new Error("the request names no lease");
  return { id: request.ID, keys: request.keys };
}

/** The header is there, but empty, as etcd writes it. */
export function encodeTimeToLiveResponse({ id, ttl, grantedTtl, keys }: LeaseTimeToLive): Uint8Array {
  const response = create(LeaseInternalResponseSchema, {
    LeaseTimeToLiveResponse: {
      header: {},
      ID: id,
      TTL: BigInt(ttl),
      grantedTTL: BigInt(grantedTtl),
      keys: [...keys],
    },
  });
  return toBinary(LeaseInternalResponseSchema, response);
}

/** Throws on what is no such message. */
export function decodeTimeToLiveResponse(bytes: Uint8Array, id: LeaseId): LeaseTimeToLive {
  const { LeaseTimeToLiveResponse: response } = fromBinary(LeaseInternalResponseSchema, bytes);
  if (response?.ID !== id) throw new Error("the response is for a different lease");
  return { id, ttl: Number(response.TTL), grantedTtl: Number(response.grantedTTL), keys: response.keys };
}
