import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { KeptLease } from "#/server/client/kept-lease.ts";
import {
  LeaseGrantResponseSchema,
  LeaseKeepAliveResponseSchema,
  type LeaseKeepAliveRequestSchema,
  type LeaseKeepAliveResponse,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { ManualTiming, settled } from "#/test/support/time/manual-timing.ts";
import { ScriptedStream } from "#/test/support/clients/scripted-stream.ts";

type Stream = ScriptedStream<MessageInitShape<typeof LeaseKeepAliveRequestSchema>, LeaseKeepAliveResponse>;

/** Grants a nine-second lease that is kept alive, and records the streams that are opened for it. */
async function grantKeptLease() {
  const timing = new ManualTiming();
  const streams: Stream[] = [];
  const calls: string[] = [];
  let revokeError: Error | undefined;
  const client = {
    lease: {
      leaseGrant: async () => create(LeaseGrantResponseSchema, { ID: 5n, TTL: 9n }),
      leaseRevoke: async () => {
        calls.push("revoke");
        if (revokeError !== undefined) throw revokeError;
      },
      leaseKeepAlive: () => {
        const stream: Stream = new ScriptedStream();
        streams.push(stream);
        return stream;
      },
    },
    connect: async () => {},
    moveOn: () => {
      calls.push("move on");
    },
  };
  const lease = await KeptLease.grant(client, { ttlSeconds: 9 }, timing);
  onTestFinished(() => lease.stop());
  const failRevoke = (error: Error): void => {
    revokeError = error;
  };
  return { timing, streams, calls, lease, failRevoke };
}

function keepAliveResponse(ttl: number): LeaseKeepAliveResponse {
  return create(LeaseKeepAliveResponseSchema, { ID: 5n, TTL: BigInt(ttl) });
}

test("renews the lease three times per TTL", async () => {
  const { timing, streams, lease } = await grantKeptLease();
  for (let renewal = 0; renewal < 10; renewal++) {
    await timing.advance(3000);
    streams[0]?.respond(keepAliveResponse(9));
    await settled();
  }
  expect(lease.lost.aborted).toBe(false);
  expect(streams).toHaveLength(1);
  expect(streams[0]?.sent).toHaveLength(10);
});

test("replaces a broken stream without losing the lease", async () => {
  const { timing, streams, lease } = await grantKeptLease();
  await timing.advance(3000);
  streams[0]?.finish(new RpcError(Code.UNAVAILABLE, "away"));
  await timing.advance(100);
  expect(streams).toHaveLength(2);
  streams[1]?.respond(keepAliveResponse(9));
  await timing.advance(7000);
  expect(lease.lost.aborted).toBe(false);
});

test("switches to the next member if one does not respond", async () => {
  const { timing, streams, calls } = await grantKeptLease();
  await timing.advance(3000);
  expect(streams).toHaveLength(1);
  await timing.advance(3100);
  expect(calls).toEqual(["move on"]);
  expect(streams).toHaveLength(2);
  expect(streams[0]?.isCancelled).toBe(true);
});

test("reports the lease as lost one TTL after sending the last keep-alive that was acknowledged", async () => {
  const { timing, streams, lease } = await grantKeptLease();
  await timing.advance(3000);
  // The response takes two seconds, which count against the TTL.
  await timing.advance(2000);
  streams[0]?.respond(keepAliveResponse(9));
  await settled();
  await timing.advance(6900);
  expect(lease.lost.aborted).toBe(false);
  await timing.advance(200);
  expect(lease.lost.aborted).toBe(true);
  expect(String(lease.lost.reason)).toContain("no server responded to a renewal in time");
});

test("reports the lease as lost immediately if the server returns a TTL of zero", async () => {
  const { timing, streams, lease } = await grantKeptLease();
  await timing.advance(3000);
  streams[0]?.respond(keepAliveResponse(0));
  await settled();
  expect(String(lease.lost.reason)).toContain("expired or was revoked");
});

test("reports the lease as lost if the server rejects a renewal", async () => {
  const { timing, streams, lease } = await grantKeptLease();
  await timing.advance(3000);
  streams[0]?.finish(new RpcError(Code.PERMISSION_DENIED, "etcdserver: permission denied"));
  await settled();
  expect(String(lease.lost.reason)).toContain("permission denied");
});

test("revoke marks the lease as lost, ignores NOT_FOUND, and throws other errors", async () => {
  const { lease, calls, failRevoke } = await grantKeptLease();
  failRevoke(new RpcError(Code.NOT_FOUND, "etcdserver: requested lease not found"));
  await lease.revoke();
  expect(calls).toEqual(["revoke"]);
  expect(lease.lost.aborted).toBe(true);
  const other = await grantKeptLease();
  other.failRevoke(new RpcError(Code.UNAVAILABLE, "away"));
  await expect(other.lease.revoke()).rejects.toThrow("away");
});

test("sends no renewals after it is stopped", async () => {
  const { timing, streams, lease } = await grantKeptLease();
  await timing.advance(3000);
  streams[0]?.respond(keepAliveResponse(9));
  lease.stop();
  await timing.advance(60_000);
  expect(streams[0]?.sent).toHaveLength(1);
  expect(streams[0]?.isCancelled).toBe(true);
});
