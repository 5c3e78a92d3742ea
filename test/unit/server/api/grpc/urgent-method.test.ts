import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test, vi } from "vitest";
import { GrpcServer } from "#/server/api/grpc/grpc-server.ts";
import { Lease, LeaseKeepAliveResponseSchema, Watch, WatchResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { bindService } from "#/server/lib/rpc/service.ts";
import { outputScheduler } from "#/server/lib/scheduling/connection-schedulers.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";
import { GREETING, LIMITS } from "#/test/support/network/http2-connection.ts";
import { callHeaders, END_HEADERS, frame, FRAME } from "#/test/support/network/http2-frames.ts";

const unused = (): never => {
  throw new Error("not called");
};

const METHODS = [
  ...bindService(Watch, { watch: async (call) => void call.send(create(WatchResponseSchema)) }),
  ...bindService(Lease, {
    leaseKeepAlive: async (call) => void call.send(create(LeaseKeepAliveResponseSchema)),
    leaseGrant: unused,
    leaseRevoke: unused,
    leaseTimeToLive: unused,
    leaseLeases: unused,
  }),
];

test.each([
  ["/etcdserverpb.Lease/LeaseKeepAlive", true],
  ["/etcdserverpb.Watch/Watch", false],
])("the responses of %s are urgent: %s", async (path, isUrgent) => {
  const add = vi.spyOn(outputScheduler, "add");
  const onSent = vi.fn<() => void>();
  const server = new GrpcServer(METHODS, { ...LIMITS, maxReceiveBytes: 1000, guard: strictGuard, onSent });
  onTestFinished(async () => {
    add.mockRestore();
    await server.stop(0);
  });
  const socket = Object.assign(new PassThrough(), { write: () => true });
  server.serve(socket as unknown as Socket);
  socket.emit("data", Buffer.concat([GREETING, frame(FRAME.headers, END_HEADERS, 1, callHeaders(path))]));
  await expect.poll(() => onSent).toHaveBeenCalled();
  expect(add.mock.calls.some((call) => call[1])).toBe(isUrgent);
});
