import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { create } from "@bufbuild/protobuf";
import { handleFailures } from "#/server/process/lifecycle/fatal.ts";
import { GrpcServer } from "#/server/api/grpc/grpc-server.ts";
import { guardRequests } from "#/server/api/grpc/http1/guarded-requests.ts";
import { SharedListener } from "#/server/api/grpc/listener/shared-listener.ts";
import { memberClock, nodeClock } from "#/server/lib/system/node-clock.ts";
import { jsonLogger } from "#/server/observability/logs/json-logger.ts";
import { Health, HealthCheckResponseSchema } from "#/server/lib/proto/gen/health_pb.js";
import { bindService } from "#/server/lib/rpc/service.ts";

/*
 * A server whose request handlers fail in many different ways. `fatal.test.ts` runs it as a separate process. It prints
 * the port that it listens on.
 */
const { guard } = handleFailures(jsonLogger(process.stderr, "error"));

const GRPC_LIMITS = {
  maxReceiveBytes: 1000,
  maxConcurrentStreams: 10,
  keepaliveTimeMs: Infinity,
  keepaliveTimeoutMs: Infinity,
} as const;

const fail = (): never => {
  throw new Error("planted");
};

const failAsync = async (): Promise<never> => fail();

/** Request handlers by path. The failing ones never complete a response themselves. */
const HANDLERS: Readonly<Record<string, (request: IncomingMessage, response: ServerResponse) => void | Promise<void>>> =
  {
    "/at-once": fail,
    "/rejected": async () => fail(),
    "/timer": () => void nodeClock.after(1, fail),
    "/period": () => void nodeClock.every(1, fail),
    "/next-turn": () => nodeClock.nextIteration(fail),
    "/nobody-awaits": () => nodeClock.nextIteration(() => void failAsync()),
    "/body": (request) => void request.on("data", fail),
    "/microtask": () => queueMicrotask(fail),
    "/after-the-head": (_request, response) => {
      response.writeHead(200).write("a");
      nodeClock.after(1, fail);
    },
    "/socket": ({ socket }) => void socket.on("planted", fail).emit("planted"),
    "/bugs": (_request, response) => void response.end(String(guard.bugs)),
    // Fails in work that belongs to the whole member, not to one request.
    "/member": () => memberClock.nextIteration(fail),
  };

const http = createServer(
  guardRequests(guard, (request, response) => (HANDLERS[request.url ?? ""] ?? fail)(request, response)),
);
/** `check` fails after its handler has returned, while `watch` keeps running beside it. */
const grpc = new GrpcServer(
  bindService(Health, {
    check: () =>
      new Promise(() => {
        nodeClock.nextIteration(fail);
      }),
    watch: async (call) => {
      call.send(create(HealthCheckResponseSchema));
      await once(process, "exit");
    },
  }),
  { ...GRPC_LIMITS, guard },
);
const listener = new SharedListener(
  {
    guard,
    http1: (socket) => http.emit("connection", socket),
    http2: (socket) => grpc.serve(socket),
    onRejected: () => undefined,
  },
  undefined,
);
await listener.listen({ host: "127.0.0.1", port: 0 });
process.stdout.write(`${String(listener.port())}\n`);
