import type { IncomingHttpHeaders } from "node:http";
import { hexId, type NodeId, parseHexId } from "../../lib/base/ids.ts";
import { getHeader } from "./network-identity.ts";

/**
 * The header in which a member in a pod lists the peers that it is in contact with, when it accepts a stream. Entries
 * have the form `ID` or `ID=ADDRESS`, and are separated by spaces. etcd ignores the header.
 */
export const LIVE_PEERS_HEADER = "X-Kvorum-Live-Peers";

/** The peers that a member is in contact with, and the addresses from which they connect. */
export type LivePeers = ReadonlyMap<NodeId, string | undefined>;

export function formatLivePeers(peers: LivePeers): string {
  return [...peers].map(([id, address]) => (address === undefined ? hexId(id) : `${hexId(id)}=${address}`)).join(" ");
}

/** Returns undefined if the sender lists no peers, because it is etcd or runs outside a pod. */
export function parseLivePeers(headers: IncomingHttpHeaders): LivePeers | undefined {
  const entries = getHeader(headers, LIVE_PEERS_HEADER)?.split(" ");
  if (!entries) return undefined;
  return new Map(
    entries.flatMap((entry) => {
      const [idText = "", address] = entry.split("=");
      const id = parseHexId(idText);
      return id === undefined ? [] : [[id, address] as const];
    }),
  );
}
