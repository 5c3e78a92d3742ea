import { createServer, type RequestListener } from "node:http";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { Client, type ChannelCredentials } from "@grpc/grpc-js";
import { onTestFinished } from "vitest";
import { GrpcServer } from "#/server/api/grpc/grpc-server.ts";
import { SharedListener } from "#/server/api/grpc/listener/shared-listener.ts";
import type { ServerTls } from "#/server/security/tls/tls-files.ts";
import { Health, HealthCheckRequestSchema, HealthCheckResponseSchema } from "#/server/lib/proto/gen/health_pb.js";
import { bindService, type CallContext } from "#/server/lib/rpc/service.ts";
import { strictGuard } from "../harness/strict-guard.ts";

/** A keepalive interval that is longer than any test, so that no connection is pinged. */
const NO_PINGS_MS = 100_000;

export interface HealthServerOptions {
  readonly tls?: ServerTls | undefined;
  /** Whether the server also accepts connections without TLS. */
  readonly acceptsPlaintext?: boolean;
  /** Called with the context of each health check. */
  readonly onCheck?: (call: CallContext) => void;
  /** Handles requests that are not gRPC calls, over HTTP/1 and HTTP/2. */
  readonly onPlainRequest?: RequestListener;
}

/** Serves gRPC health checks on a free port until the test finishes. Returns the port. */
export async function serveHealth(options: HealthServerOptions): Promise<number> {
  const { tls, acceptsPlaintext = false, onCheck, onPlainRequest } = options;
  const methods = bindService(Health, {
    check: (_request, call) => {
      onCheck?.(call);
      return create(HealthCheckResponseSchema);
    },
    watch: async () => undefined,
  });
  const server = new GrpcServer(methods, {
    maxReceiveBytes: 1000,
    maxConcurrentStreams: 10,
    keepaliveTimeMs: NO_PINGS_MS,
    keepaliveTimeoutMs: NO_PINGS_MS,
    ...(onPlainRequest && { onPlainRequest }),
    guard: strictGuard,
  });
  const http1Server = createServer(onPlainRequest);
  const protocols = {
    guard: strictGuard,
    http1: (socket: Parameters<GrpcServer["serve"]>[0]) => http1Server.emit("connection", socket),
    http2: (socket: Parameters<GrpcServer["serve"]>[0]) => server.serve(socket),
    onRejected: () => undefined,
  };
  const listener = new SharedListener(protocols, tls, { acceptsPlaintext });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  onTestFinished(async () => {
    listener.stopAccepting();
    await server.stop(0);
    listener.destroyConnections();
  });
  return listener.port();
}

/** Makes one health check over a new connection. Rejects if the check fails. */
export async function checkHealth(port: number, channel: ChannelCredentials): Promise<void> {
  const client = new Client(`localhost:${String(port)}`, channel);
  try {
    await new Promise<void>((resolve, reject) => {
      client.makeUnaryRequest(
        "/grpc.health.v1.Health/Check",
        (request) => Buffer.from(toBinary(HealthCheckRequestSchema, request)),
        (bytes) => fromBinary(HealthCheckResponseSchema, bytes),
        create(HealthCheckRequestSchema),
        (error) => (error ? reject(error) : resolve()),
      );
    });
  } finally {
    client.close();
  }
}
