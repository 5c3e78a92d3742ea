import type { IncomingHttpHeaders } from "node:http";
import { hexId, type ClusterId, type NodeId } from "../base/ids.ts";

/** The oldest cluster that etcd 3.6 talks to. */
const MIN_CLUSTER_VERSION = "3.0.0";
/** What a peer without version headers counts as. */
const FALLBACK_VERSION = "2.0.0";

/** Who this member is to its peers. */
export interface NetworkIdentity {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly etcdVersion: string;
  /** This member's own peer URLs, so that one who does not know it yet can answer. */
  readonly localPeerUrls: readonly string[];
}

/** What every request to a raft endpoint carries. */
export function raftHeaders({
  selfId,
  clusterId,
  localPeerUrls,
  etcdVersion,
}: NetworkIdentity): Readonly<Record<string, string>> {
  return {
    "X-Server-From": hexId(selfId),
    "X-Server-Version": etcdVersion,
    "X-Min-Cluster-Version": MIN_CLUSTER_VERSION,
    "X-Etcd-Cluster-Id": hexId(clusterId),
    "X-Peerurls": localPeerUrls.join(","),
  };
}

/** Why a request to a raft endpoint is not served, in etcd's words and order; undefined: it is, as far as etcd knows. */
export function validatePeerHeaders(headers: IncomingHttpHeaders, identity: NetworkIdentity): string | undefined {
  const peerVersion = majorMinor(getHeader(headers, "x-server-version") ?? FALLBACK_VERSION);
  const peerMinVersion = majorMinor(getHeader(headers, "x-min-cluster-version") ?? FALLBACK_VERSION);
  if (peerVersion < majorMinor(MIN_CLUSTER_VERSION) || peerMinVersion > majorMinor(identity.etcdVersion))
    return "incompatible version";
  return getHeader(headers, "x-etcd-cluster-id") === hexId(identity.clusterId) ? undefined : "cluster ID mismatch";
}

/** A header's value; several of one name count as their first. */
export function getHeader(headers: IncomingHttpHeaders, name: string): string | undefined {
  const value = headers[name.toLowerCase()];
  return Array.isArray(value) ? value[0] : value;
}

/** Where the sender of a request to a raft endpoint can be reached, as it says. */
export function senderUrls(headers: IncomingHttpHeaders): readonly string[] {
  return (getHeader(headers, "x-peerurls") ?? "").split(",").filter((url) => URL.canParse(url));
}

/** An id as it stands in headers and paths; undefined if it is none. */
export function parseHexId(text: string): bigint | undefined {
  return /^[0-9a-f]{1,16}$/i.test(text) ? BigInt(`0x${text}`) : undefined;
}

/** A version as one comparable number; what is none counts as the oldest. */
function majorMinor(version: string): number {
  const [, major, minor] = /^(\d{1,5})\.(\d{1,5})\.\d/.exec(version) ?? [];
  return Number(major ?? 0) * 100_000 + Number(minor ?? 0);
}
