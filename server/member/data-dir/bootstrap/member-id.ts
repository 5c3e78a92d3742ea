import { createHash } from "node:crypto";
import type { ClusterId, NodeId } from "../../../lib/base/ids.ts";

/**
 * Derives a member's ID from its peer URLs. It uses etcd's algorithm, so that all members of a new cluster compute the
 * same IDs.
 */
export function memberId(peerUrls: readonly string[], token: string, unixSeconds?: number): NodeId {
  const text = peerUrls.toSorted().join("") + token + (unixSeconds === undefined ? "" : String(unixSeconds));
  return firstEightBytes(createHash("sha1").update(text).digest());
}

/** Derives a cluster's ID from the IDs of its initial members. */
export function computeClusterId(members: readonly NodeId[]): ClusterId {
  const bytes = Buffer.alloc(8 * members.length);
  members.toSorted(byValue).forEach((id, position) => bytes.writeBigUInt64BE(id, 8 * position));
  return firstEightBytes(createHash("sha1").update(bytes).digest());
}

function firstEightBytes(digest: Buffer): bigint {
  return digest.readBigUInt64BE(0);
}

function byValue(a: bigint, b: bigint): number {
  return a < b ? -1 : Number(a > b);
}
