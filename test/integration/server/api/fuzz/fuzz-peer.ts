import { hexId, type ClusterId, type NodeId } from "#/server/lib/base/ids.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import { decodeMessage, encodeMessage } from "#/server/lib/proto/raft-codec.ts";
import { EntryType, MessageType, type Message } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { raftHeaders } from "#/server/consensus/transport/network-identity.ts";
import { Http1Sender, type Http1Request } from "./fuzz-http1.ts";
import { mutate } from "./mutate.ts";
import { inParallel, FuzzStats } from "./fuzz-stats.ts";

const CONCURRENCY = 32;
const STREAM_MS = 30;
const UNKNOWN_PEER_ID: NodeId = 99n;
const MESSAGE_TYPES = [
  MessageType.Heartbeat,
  MessageType.App,
  MessageType.Vote,
  MessageType.PreVote,
  MessageType.Snap,
] as const;

/**
 * Sends requests to a member's peer port that only a broken or unknown peer would send. Raft messages that still decode
 * are skipped.
 */
export async function fuzzPeer(
  url: string,
  { selfId, clusterId }: { readonly selfId: NodeId; readonly clusterId: ClusterId },
  count: number,
  random: Random,
): Promise<FuzzStats> {
  const stats = new FuzzStats();
  const sender = new Http1Sender(url, stats);
  const headers = raftHeaders({
    selfId: UNKNOWN_PEER_ID,
    clusterId,
    etcdVersion: "3.6.16",
    localPeerUrls: ["http://127.0.0.1:9"],
  });
  await inParallel(count, CONCURRENCY, async () => {
    const raftBytes = mutate(encodeMessage(sampleRaftMessage(selfId, random)), random);
    const requests: readonly (() => Http1Request)[] = [
      () => ({ method: "POST", path: "/raft", headers, body: raftBytes }),
      () => ({ method: "POST", path: "/raft", headers, body: raftBytes }),
      () => ({ method: "POST", path: "/raft/snapshot", headers, body: snapshotBody(raftBytes, random) }),
      () => ({ method: "POST", path: "/leases", body: mutate(Buffer.from("0807", "hex"), random) }),
      () => ({
        method: "POST",
        path: "/kvorum/renewals",
        headers,
        body: mutate(Buffer.from("0000000000000007", "hex"), random),
      }),
      () => ({ method: "POST", path: "/leases/internal", body: mutate(Buffer.from("0a0408071001", "hex"), random) }),
      () => ({ method: "GET", path: "/members/hashkv", body: mutate(Buffer.from('{"revision":1}'), random) }),
      () => ({ method: "POST", path: `/members/promote/${mutatedText("12345", random)}`, body: new Uint8Array() }),
      () => ({
        method: "GET",
        path: `/raft/stream/msgapp/${mutatedText("63", random)}`,
        headers,
        body: new Uint8Array(),
      }),
      () => ({ method: "POST", path: `/${mutatedText("raft", random)}`, headers, body: raftBytes }),
      () => ({ method: "POST", path: "/raft", headers: brokenHeaders(headers, random), body: raftBytes }),
      () => ({ method: "GET", path: "/version", body: new Uint8Array() }),
    ];
    const request = requests[random.below(requests.length)]?.();
    if (!request) return;
    if (request.path.startsWith("/raft") && isDecodable(raftBytes)) stats.skipped++;
    else await sender.send(request, request.path.startsWith("/raft/s") ? STREAM_MS : undefined);
  });
  sender.close();
  return stats;
}

function sampleRaftMessage(to: NodeId, random: Random): Message {
  const type = MESSAGE_TYPES[random.below(MESSAGE_TYPES.length)] ?? MessageType.App;
  const entry = { term: 2, index: random.below(100), type: EntryType.Normal, data: Buffer.from("data") };
  return makeMessage({
    type,
    to,
    from: UNKNOWN_PEER_ID,
    term: random.below(5),
    logTerm: 1,
    index: random.below(100),
    entries: type === MessageType.App ? [entry, entry] : [],
    commit: random.below(100),
  });
}

/** Builds a snapshot request body: an eight-byte length, the message, and the snapshot data. */
function snapshotBody(message: Uint8Array, random: Random): Uint8Array {
  const length = Buffer.alloc(8);
  length.writeBigUInt64BE(BigInt(random.below(4) === 0 ? random.below(2 ** 31) : message.length));
  return Buffer.concat([length, message, Buffer.alloc(random.below(64), 1)]);
}

function isDecodable(bytes: Uint8Array): boolean {
  try {
    decodeMessage(bytes);
    return true;
  } catch {
    return false;
  }
}

function brokenHeaders(headers: Readonly<Record<string, string>>, random: Random): Readonly<Record<string, string>> {
  const names = Object.keys(headers);
  const name = names[random.below(names.length)] ?? "";
  return { ...headers, [name]: mutatedText(headers[name] ?? hexId(0n), random) };
}

/** Mutates a string and escapes it, so that Node's HTTP client accepts it. */
function mutatedText(text: string, random: Random): string {
  return encodeURIComponent(Buffer.from(mutate(Buffer.from(text), random)).toString("latin1")).slice(0, 200);
}
