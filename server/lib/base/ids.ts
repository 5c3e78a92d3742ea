/** The ID of a Raft member, which is also etcd's member ID. It has 64 unsigned bits, and 0 means "none". */
export type NodeId = bigint;
/** The ID of a cluster. It has 64 unsigned bits. */
export type ClusterId = bigint;
/** The ID of a lease. As in etcd, it is a signed int64. Negative values are valid, and 0 means "no lease". */
export type LeaseId = bigint;
/** A position in the Raft log, starting at 1. 0 means "before the first entry". */
export type Index = number;
/** A Raft term, starting at 1. 0 means "before the first election". */
export type Term = number;
/** The main part of a key-value revision: one per transaction that changes something. */
export type Revision = number;

/** The member ID that means "none", for example when no vote was cast or no leader is known. */
export const NO_NODE: NodeId = 0n;

/** Formats an ID as lowercase hexadecimal without padding, as etcd does in headers, paths and logs. */
export function hexId(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

/** Parses a hexadecimal ID. Returns undefined if it is invalid. */
export function parseHexId(text: string): bigint | undefined {
  return /^[0-9a-f]{1,16}$/i.test(text) ? BigInt(`0x${text}`) : undefined;
}
