import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { LeaseId } from "../../lib/base/ids.ts";
import { bigUint64Bytes } from "../../storage/backend/uint64.ts";
import { LeaseSchema } from "../../lib/proto/gen/lease_pb.js";

/** A lease as it is stored. It has no absolute expiry time, because the countdown restarts with every new leader. */
export interface LeaseRecord {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  /** The remaining TTL at the last checkpoint, or 0 if there is none. */
  readonly remainingTtlSeconds: number;
}

/** Returns a lease's row key in the `lease` bucket. */
export function leaseKey(id: LeaseId): Uint8Array {
  return bigUint64Bytes(id);
}

/** Encodes a lease's row value for the `lease` bucket. */
export function encodeLease({ id, ttlSeconds, remainingTtlSeconds }: LeaseRecord): Uint8Array {
  const message = { ID: id, TTL: BigInt(ttlSeconds), RemainingTTL: BigInt(remainingTtlSeconds) };
  return toBinary(LeaseSchema, create(LeaseSchema, message));
}

/** The inverse of `encodeLease`. */
export function decodeLease(row: Uint8Array): LeaseRecord {
  const { ID, TTL, RemainingTTL } = fromBinary(LeaseSchema, row);
  return { id: ID, ttlSeconds: Number(TTL), remainingTtlSeconds: Number(RemainingTTL) };
}
