import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { LeaseId } from "../../lib/base/ids.ts";
import { MAX_BATCH_RENEWALS, type BatchedRenewal, type LeaseTimeToLive } from "../../lib/ports/network.ts";
import { LeaseInternalRequestSchema, LeaseInternalResponseSchema } from "../../lib/proto/gen/lease_pb.js";
import { LeaseKeepAliveRequestSchema, LeaseKeepAliveResponseSchema } from "../../lib/proto/gen/rpc_pb.js";

/** Encodes and decodes the lease requests that a member forwards to the leader, and their responses. */

export function encodeRenewRequest(id: LeaseId): Uint8Array {
  return toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID: id }));
}

/** Returns the ID of the lease to renew. Throws if the message is malformed. */
export function decodeRenewRequest(bytes: Uint8Array): LeaseId {
  return fromBinary(LeaseKeepAliveRequestSchema, bytes).ID;
}

export function encodeRenewResponse(id: LeaseId, ttlSeconds: number): Uint8Array {
  const response = create(LeaseKeepAliveResponseSchema, { ID: id, TTL: BigInt(ttlSeconds) });
  return toBinary(LeaseKeepAliveResponseSchema, response);
}

/** Returns the renewed TTL in seconds. Throws if the message is malformed or is for another lease. */
export function decodeRenewResponse(bytes: Uint8Array, id: LeaseId): number {
  const { ID, TTL } = fromBinary(LeaseKeepAliveResponseSchema, bytes);
  if (ID !== id) throw new Error("the response is for a different lease");
  return Number(TTL);
}

/** A batch is a series of big-endian int64 values: lease IDs in the request, and TTLs or these codes in the response. */
const RESULT_CODES = { "left-out": 0n, expired: -1n } as const;

export function encodeRenewBatch(values: readonly bigint[]): Uint8Array {
  const bytes = Buffer.allocUnsafe(8 * values.length);
  for (const [position, value] of values.entries()) bytes.writeBigInt64BE(value, 8 * position);
  return bytes;
}

/** Throws if the message is malformed or has too many leases. */
export function decodeRenewBatch(bytes: Buffer): readonly bigint[] {
  if (bytes.length % 8 !== 0 || bytes.length > 8 * MAX_BATCH_RENEWALS) throw new Error("the batch has a wrong length");
  return Array.from({ length: bytes.length / 8 }, (_, position) => bytes.readBigInt64BE(8 * position));
}

export function encodeRenewBatchResponse(results: readonly BatchedRenewal[]): Uint8Array {
  return encodeRenewBatch(
    results.map((result) => (typeof result === "number" ? BigInt(result) : RESULT_CODES[result])),
  );
}

/** Throws unless the message has one result for each of `count` leases. An unknown code leaves its lease out. */
export function decodeRenewBatchResponse(bytes: Buffer, count: number): readonly BatchedRenewal[] {
  if (bytes.length !== 8 * count) throw new Error("the response is for a different batch");
  return decodeRenewBatch(bytes).map((value) => {
    if (value > 0n) return Number(value);
    return value === RESULT_CODES.expired ? "expired" : "left-out";
  });
}

export function encodeTimeToLiveRequest(id: LeaseId, keys: boolean): Uint8Array {
  const request = create(LeaseInternalRequestSchema, { LeaseTimeToLiveRequest: { ID: id, keys } });
  return toBinary(LeaseInternalRequestSchema, request);
}

/** Decodes a TTL request. Throws if the message is malformed. */
export function decodeTimeToLiveRequest(bytes: Uint8Array): { readonly id: LeaseId; readonly keys: boolean } {
  const { LeaseTimeToLiveRequest: request } = fromBinary(LeaseInternalRequestSchema, bytes);
  if (!request) throw new Error("the request names no lease");
  return { id: request.ID, keys: request.keys };
}

/** Encodes a TTL response. As in etcd, the header is present but empty. */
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

/** Decodes a TTL response. Throws if the message is malformed or is for another lease. */
export function decodeTimeToLiveResponse(bytes: Uint8Array, id: LeaseId): LeaseTimeToLive {
  const { LeaseTimeToLiveResponse: response } = fromBinary(LeaseInternalResponseSchema, bytes);
  if (response?.ID !== id) throw new Error("the response is for a different lease");
  return { id, ttl: Number(response.TTL), grantedTtl: Number(response.grantedTTL), keys: response.keys };
}
