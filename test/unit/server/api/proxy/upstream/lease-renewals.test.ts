import { setImmediate } from "node:timers/promises";
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import {
  LeaseKeepAliveResponseSchema,
  type LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { LeaseRenewals } from "#/server/api/proxy/upstream/lease-renewals.ts";
import type { Upstream } from "#/server/api/proxy/upstream/upstream.ts";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

interface FakeStream {
  readonly sent: bigint[];
  isCancelled: boolean;
  respond(ID: bigint, TTL: bigint): void;
  fail(error: Error): void;
}

/** Creates a fake cluster whose keep-alive streams the test controls. */
function fakeCluster(): { readonly upstream: Upstream; readonly streams: FakeStream[] } {
  const streams: FakeStream[] = [];
  const duplex = () => {
    let next = Promise.withResolvers<LeaseKeepAliveResponse>();
    next.promise.catch(() => undefined);
    const stream: FakeStream = {
      sent: [],
      isCancelled: false,
      respond: (ID, TTL) => next.resolve(create(LeaseKeepAliveResponseSchema, { ID, TTL })),
      fail: (error) => next.reject(error),
    };
    streams.push(stream);
    return {
      send: ({ ID }: LeaseKeepAliveRequest) => void stream.sent.push(ID),
      cancel: () => {
        stream.isCancelled = true;
      },
      async *[Symbol.asyncIterator]() {
        for (;;) {
          yield await next.promise;
          next = Promise.withResolvers();
          next.promise.catch(() => undefined);
        }
      },
    };
  };
  return { upstream: { duplex } as unknown as Upstream, streams };
}

test("renewals that arrive while one is in flight share the next request, because the TTL counts from their arrival", async () => {
  const { upstream, streams } = fakeCluster();
  const renewals = new LeaseRenewals(upstream, undefined);
  renewals.join();
  const [first, ...later] = [renewals.renew(7n), renewals.renew(7n), renewals.renew(7n)];
  expect(streams.map(({ sent }) => sent)).toEqual([[7n]]);
  streams[0]!.respond(7n, 60n);
  expect((await first).TTL).toBe(60n);
  await expect.poll(() => streams.map(({ sent }) => sent)).toEqual([[7n, 7n]]);
  streams[0]!.respond(7n, 0n);
  expect((await Promise.all(later)).map(({ TTL }) => TTL)).toEqual([0n, 0n]);
});

test("a renewal that opens the next stream is not sent again with those of the failed stream", async () => {
  const { upstream, streams } = fakeCluster();
  const renewals = new LeaseRenewals(upstream, undefined);
  renewals.join();
  void renewals.renew(7n);
  streams[0]!.fail(new RpcError(Code.UNAVAILABLE, "gone"));
  await setImmediate();
  void renewals.renew(8n);
  await expect.poll(() => streams[1]?.sent).toContain(7n);
  expect(streams[1]!.sent.toSorted((a, b) => Number(a - b))).toEqual([7n, 8n]);
});

test("resends pending renewals on a new stream when the member becomes unavailable", async () => {
  const { upstream, streams } = fakeCluster();
  const renewals = new LeaseRenewals(upstream, undefined);
  renewals.join();
  const renewal = renewals.renew(7n);
  streams[0]!.fail(new RpcError(Code.UNAVAILABLE, "gone"));
  await waitUntil("there is another stream", () => (streams.length === 2 ? true : undefined), { everyMs: 5 });
  expect(streams[1]!.sent).toEqual([7n]);
  streams[1]!.respond(7n, 60n);
  expect((await renewal).TTL).toBe(60n);
});

test("rejects all pending renewals when the cluster denies permission", async () => {
  const { upstream, streams } = fakeCluster();
  const renewals = new LeaseRenewals(upstream, "token");
  renewals.join();
  const pendingRenewals = [renewals.renew(1n), renewals.renew(2n)];
  streams[0]!.fail(new RpcError(Code.PERMISSION_DENIED, "etcdserver: permission denied"));
  for (const renewal of pendingRenewals) await expect(renewal).rejects.toMatchObject({ code: Code.PERMISSION_DENIED });
});

test("cancels the stream when its last user leaves", () => {
  const { upstream, streams } = fakeCluster();
  const renewals = new LeaseRenewals(upstream, undefined);
  for (let user = 0; user < 2; user++) renewals.join();
  void renewals.renew(1n);
  renewals.leave();
  expect([streams[0]!.isCancelled, renewals.isUnused]).toEqual([false, false]);
  renewals.leave();
  expect([streams[0]!.isCancelled, renewals.isUnused]).toEqual([true, true]);
});
