import { create } from "@bufbuild/protobuf";
import { GrpcServer } from "../../../server/grpc/grpc-server.ts";
import { SharedListener } from "../../../server/grpc/shared-listener.ts";
import { ProcessGuard } from "../../../server/host/process-guard.ts";
import { tuneCollector } from "../../../server/host/v8/tune-collector.ts";
import { jsonLogger } from "../../../server/observability/json-logger.ts";
import {
  KV,
  PutResponseSchema,
  RangeResponseSchema,
  TxnResponseSchema,
  CompactionResponseSchema,
  DeleteRangeResponseSchema,
} from "../../../server/proto/gen/rpc_pb.js";
import { bindService } from "../../../server/rpc/service.ts";

/**
 * A server whose handlers do nothing. It shows the transport's maximum throughput, which no member can exceed. It runs
 * as a separate process (`node empty-server.ts`), listens on the given port, and prints one line when it is ready.
 */
tuneCollector();
const guard = new ProcessGuard(jsonLogger(process.stderr, "info", "empty-server"));
const grpc = new GrpcServer(
  bindService(KV, {
    rangeStream: () => Promise.resolve(),
    range: () => create(RangeResponseSchema),
    put: () => create(PutResponseSchema),
    deleteRange: () => create(DeleteRangeResponseSchema),
    txn: () => create(TxnResponseSchema),
    compact: () => create(CompactionResponseSchema),
  }),
  {
    maxReceiveBytes: 2 * 1024 * 1024,
    maxConcurrentStreams: 0xffffffff,
    keepaliveTimeMs: 7_200_000,
    keepaliveTimeoutMs: 20_000,
    guard,
  },
);
const listener = new SharedListener(
  { guard, http1: (socket) => socket.destroy(), http2: (socket) => grpc.serve(socket), onRejected: () => undefined },
  undefined,
);
await listener.listen({ host: "127.0.0.1", port: Number(process.argv[2]) });
console.log("serving");
