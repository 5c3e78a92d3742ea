/**
 * A 64-bit member or cluster ID as a string: lower-case hex without leading zeros or 0x, as etcdctl prints it. JSON
 * numbers lose precision above 2^53, so Kubernetes objects never store such an ID as a number.
 */
export type HexId = string;

/** Formats an ID as hex. */
export function hexId(id: bigint): HexId {
  return BigInt.asUintN(64, id).toString(16);
}

/** Parses a hex ID. Returns undefined if the text is not one. */
export function parseHexId(text: string): bigint | undefined {
  return /^[0-9a-f]{1,16}$/.test(text) ? BigInt(`0x${text}`) : undefined;
}
