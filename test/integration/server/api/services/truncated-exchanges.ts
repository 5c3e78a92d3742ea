import { randomBytes } from "node:crypto";
import { connect } from "node:net";
import type { DescService } from "@bufbuild/protobuf";
import { concatBytes } from "#/server/lib/base/bytes.ts";
import { GATEWAY_ROUTES } from "#/server/api/gateway/gateway-routes.ts";
import { Health } from "#/server/lib/proto/gen/health_pb.js";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { Election } from "#/server/lib/proto/gen/v3election_pb.js";
import { Lock } from "#/server/lib/proto/gen/v3lock_pb.js";
import { callHeaders, END_HEADERS, END_STREAM, FRAME, frame, PREFACE } from "#/test/support/network/http2-frames.ts";

const SERVICES: readonly DescService[] = [KV, Watch, Lease, Cluster, Maintenance, Auth, Lock, Election, Health];
const PROBES = ["/health", "/livez", "/readyz", "/version", "/metrics", "/debug/vars", "/nothing"];
const PEER_PATHS = ["/members", "/version", "/raft/probing", "/downgrade/enabled", "/members/hashkv"];
const PEER_POSTS = ["/raft", "/raft/snapshot", "/leases", "/leases/internal", "/kvorum/renewals", "/members/promote/1"];

/** The bytes that a client sends to make one request, with a name for that request. */
export interface Exchange {
  readonly name: string;
  readonly port: "client" | "peer";
  readonly bytes: Uint8Array;
}

/**
 * Returns a well-formed request for each gateway route and gRPC method, for the listed probe and peer paths, and for a
 * streaming and a unary WebSocket.
 */
export function exchanges(): readonly Exchange[] {
  return [
    ...[...GATEWAY_ROUTES.keys()].map((path) => clientExchange(`POST ${path}`, http("POST", path, '{"key":"Zm9v"}'))),
    ...PROBES.map((path) => clientExchange(`GET ${path}`, http("GET", path))),
    ...["/v3/watch", "/v3/kv/range"].map((path) => clientExchange(`WebSocket ${path}`, webSocket(path))),
    ...SERVICES.flatMap(({ typeName, methods }) =>
      methods.map(({ name }) => clientExchange(`gRPC ${typeName}/${name}`, grpc(`/${typeName}/${name}`))),
    ),
    ...PEER_PATHS.map((path) => peerExchange(`GET ${path}`, http("GET", path))),
    ...PEER_POSTS.map((path) => peerExchange(`POST ${path}`, http("POST", path, "\0".repeat(20)))),
  ];
}

function clientExchange(name: string, bytes: Uint8Array): Exchange {
  return { name, port: "client", bytes };
}

function peerExchange(name: string, bytes: Uint8Array): Exchange {
  return { name, port: "peer", bytes };
}

/** Sends the first bytes of an exchange and disconnects, with either a normal close or a TCP reset. */
export async function sendAndDisconnect(port: number, bytes: Uint8Array, shouldReset: boolean): Promise<void> {
  await new Promise<void>((resolve) => {
    const socket = connect(port, "127.0.0.1", () => {
      socket.write(bytes, () => {
        if (shouldReset) socket.resetAndDestroy();
        else socket.destroy();
      });
    });
    socket.on("error", () => undefined).on("close", () => resolve());
  });
}

function http(method: string, path: string, body = ""): Uint8Array {
  const length = body === "" ? "" : `Content-Length: ${String(body.length)}\r\n`;
  return Buffer.from(`${method} ${path} HTTP/1.1\r\nHost: a\r\n${length}\r\n${body}`);
}

function webSocket(path: string): Uint8Array {
  const headers = ["Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Version: 13"];
  const key = `Sec-WebSocket-Key: ${randomBytes(16).toString("base64")}`;
  const request = Buffer.from('{"create_request":{"key":"Zm9v"}}');
  // A mask of zeros leaves the payload unchanged.
  const text = concatBytes([Buffer.from([0x81, 0x80 | request.length, 0, 0, 0, 0]), request]);
  return concatBytes([
    Buffer.from(["GET " + path + " HTTP/1.1", "Host: a", ...headers, key, "", ""].join("\r\n")),
    text,
  ]);
}

/** Builds a gRPC call with an empty request, which is well-formed for every method. */
function grpc(path: string): Uint8Array {
  return concatBytes([
    PREFACE,
    frame(FRAME.settings, 0, 0, Buffer.alloc(0)),
    frame(FRAME.headers, END_HEADERS, 1, callHeaders(path)),
    frame(FRAME.data, END_STREAM, 1, Buffer.alloc(5)),
  ]);
}
