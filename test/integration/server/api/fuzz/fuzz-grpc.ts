import { connect, constants, type ClientHttp2Session } from "node:http2";
import { fromBinary, toBinary, type DescMethod } from "@bufbuild/protobuf";
import type { Random } from "#/server/lib/base/prng.ts";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { Election } from "#/server/lib/proto/gen/v3election_pb.js";
import { Lock } from "#/server/lib/proto/gen/v3lock_pb.js";
import { mutate } from "./mutate.ts";
import { sampleMessage } from "./sample-message.ts";
import { inParallel, FuzzStats } from "./fuzz-stats.ts";

const METHODS: readonly DescMethod[] = [KV, Watch, Lease, Cluster, Maintenance, Auth, Lock, Election].flatMap(
  ({ methods }) => methods,
);
/**
 * Methods that need no credentials even when authentication is enabled, as in etcd. They are sent only undecodable
 * messages.
 */
const UNAUTHENTICATED_METHODS = new Set(["LeaseGrant", "LeaseKeepAlive", "Alarm", "Lock", "Campaign", "Authenticate"]);
const CONCURRENCY = 64;
/** How long a streaming call stays open. The server has sent its responses by then. */
const STREAM_MS = 30;
const TIMEOUT_MS = 20_000;
/**
 * Headers that a client should not send. On average, one of every `UNUSUAL_HEADER_ONE_IN` calls includes one of them.
 */
const UNUSUAL_HEADERS: readonly Readonly<Record<string, string>>[] = [
  { "grpc-timeout": "-1S" },
  { "grpc-timeout": "99999999H" },
  { "grpc-timeout": "1n" },
  { "grpc-encoding": "gzip" },
  { "grpc-encoding": "nothing-known" },
  { "grpc-accept-encoding": ",,gzip,,gzip" },
  { "odd-bin": "%%%" },
  { token: "x".repeat(8000) },
  { authorization: "Basic x" },
  { hasleader: "true" },
  { "client-api-version": "3.6, 3.6" },
  { "content-type": "application/grpc+json" },
  { "content-type": "text/plain" },
];
const UNUSUAL_HEADER_ONE_IN = 8;
/** On average, one of every `CORRUPT_FRAME_ONE_IN` calls also has its gRPC frame mutated. */
const CORRUPT_FRAME_ONE_IN = 10;

/** Calls every gRPC method with mutated messages. */
export async function fuzzGrpc(url: string, count: number, random: Random): Promise<FuzzStats> {
  const stats = new FuzzStats();
  let session: ClientHttp2Session | undefined;
  const openSession = (): ClientHttp2Session => {
    if (session && !session.closed && !session.destroyed) return session;
    session = connect(url);
    session.on("error", () => undefined);
    return session;
  };
  await inParallel(count, CONCURRENCY, async () => {
    const method = METHODS[random.below(METHODS.length)];
    if (!method) return;
    const body = mutate(toBinary(method.input, sampleMessage(method.input, random)), random);
    if (UNAUTHENTICATED_METHODS.has(method.name) && isDecodable(method, body)) {
      stats.skipped++;
      return;
    }
    stats.sent++;
    const extraHeaders =
      random.below(UNUSUAL_HEADER_ONE_IN) === 0 ? UNUSUAL_HEADERS[random.below(UNUSUAL_HEADERS.length)] : undefined;
    await call(openSession(), { method, frame: frameMessage(body, random), headers: extraHeaders ?? {} }, stats);
  });
  session?.destroy();
  return stats;
}

function isDecodable({ input }: DescMethod, body: Uint8Array): boolean {
  try {
    fromBinary(input, body);
    return true;
  } catch {
    return false;
  }
}

function frameMessage(body: Uint8Array, random: Random): Buffer {
  const frame = Buffer.alloc(5 + body.length);
  frame.writeUInt32BE(body.length, 1);
  frame.set(body, 5);
  return random.below(CORRUPT_FRAME_ONE_IN) === 0 ? Buffer.from(mutate(frame, random)) : frame;
}

interface Call {
  readonly method: DescMethod;
  readonly frame: Buffer;
  readonly headers: Readonly<Record<string, string>>;
}

function call(
  session: ClientHttp2Session,
  { method, frame, headers: extraHeaders }: Call,
  stats: FuzzStats,
): Promise<void> {
  return new Promise((resolve) => {
    const stream = session.request({
      ":method": "POST",
      ":path": `/${method.parent.typeName}/${method.name}`,
      "content-type": "application/grpc",
      te: "trailers",
      ...extraHeaders,
    });
    const isStreaming = method.methodKind !== "unary";
    const timer = setTimeout(
      () => {
        if (!isStreaming) stats.unanswered++;
        stream.close(constants.NGHTTP2_CANCEL);
      },
      isStreaming ? STREAM_MS : TIMEOUT_MS,
    );
    let status = "cut";
    stream.on("response", (headers) => {
      status = `grpc-status ${String(headers["grpc-status"] ?? "later")}`;
    });
    stream.on("trailers", (headers) => {
      status = `grpc-status ${String(headers["grpc-status"])}`;
    });
    stream.on("error", () => undefined);
    stream.on("close", () => {
      clearTimeout(timer);
      stats.recordOutcome(status);
      resolve();
    });
    stream.resume();
    stream.end(frame);
  });
}
