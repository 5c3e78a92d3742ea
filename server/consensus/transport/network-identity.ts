import type { IncomingHttpHeaders } from "node:http";
import { hexId, type ClusterId, type NodeId } from "../../lib/base/ids.ts";
import { isOlderVersion, parsePeerVersion } from "../../lib/base/minor-version.ts";
import { isKvorumOnlyMessage } from "../../lib/proto/kvorum-only.ts";
import type { Message } from "../../lib/proto/raft-message.ts";

/** The oldest cluster version that etcd 3.6 supports. */
const MIN_CLUSTER_VERSION = "3.0.0";
/**
 * The minimum cluster version of a request that etcd must reject. etcd finds it too new, before it reads the body. Every
 * release of Kvorum reads a major version of more than five digits as the oldest version, and accepts the request.
 */
const KVORUM_ONLY_VERSION = "100000.0.0";
/** The version that is assumed for a peer without version headers. */
const FALLBACK_VERSION = "2.0.0";

/** The header with which a stream request asks for announcements (`raft/early-commit.ts`). */
export const EARLY_COMMIT_HEADER = "X-Kvorum-Early-Commit";

/** The identity that this member presents to its peers. */
export interface NetworkIdentity {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly etcdVersion: string;
  /** This member's peer URLs. A peer needs them to respond if its member list does not include this member yet. */
  readonly localPeerUrls: readonly string[];
  /** Whether this member asks its peers for announcements. */
  readonly hasEarlyCommit?: boolean | undefined;
  /** The secret that only stream requests carry (see `RecordTickets`). */
  readonly ticket?: string | undefined;
}

/** Returns the headers that every request to a Raft endpoint carries. */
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

/**
 * Returns the headers of a request that posts a message. The sender cannot know which process will receive the request,
 * so the headers make etcd reject a message that it must not get.
 */
export function messageHeaders(identity: NetworkIdentity, message: Message): Readonly<Record<string, string>> {
  return {
    ...raftHeaders(identity),
    ...(isKvorumOnlyMessage(message) && { "X-Min-Cluster-Version": KVORUM_ONLY_VERSION }),
  };
}

/**
 * Runs etcd's checks on a request to a Raft endpoint, in etcd's order. Returns etcd's error message, or undefined if
 * the request passes.
 */
export function validatePeerHeaders(headers: IncomingHttpHeaders, identity: NetworkIdentity): string | undefined {
  const peerVersion = parsePeerVersion(getHeader(headers, "x-server-version") ?? FALLBACK_VERSION);
  const peerMinVersion = parsePeerVersion(getHeader(headers, "x-min-cluster-version") ?? FALLBACK_VERSION);
  const isPeerTooOld = isOlderVersion(peerVersion, parsePeerVersion(MIN_CLUSTER_VERSION));
  const isPeerTooNew = isOlderVersion(parsePeerVersion(identity.etcdVersion), peerMinVersion);
  if (isPeerTooOld || isPeerTooNew) return "incompatible version";
  return getHeader(headers, "x-etcd-cluster-id") === hexId(identity.clusterId) ? undefined : "cluster ID mismatch";
}

/** Returns the value of a header, or the first value if it is repeated. */
export function getHeader(headers: IncomingHttpHeaders, name: string): string | undefined {
  const value = headers[name.toLowerCase()];
  return Array.isArray(value) ? value[0] : value;
}

/** Returns the peer URLs that the sender of a request to a Raft endpoint advertises. */
export function senderUrls(headers: IncomingHttpHeaders): readonly string[] {
  return (getHeader(headers, "x-peerurls") ?? "").split(",").filter((url) => URL.canParse(url));
}
