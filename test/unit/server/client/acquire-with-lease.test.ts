import { create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { Backoff } from "#/server/client/backoff.ts";
import type { CallOptions } from "#/server/client/calls.ts";
import { acquireWithLease } from "#/server/client/acquire-with-lease.ts";
import { LeaseGrantResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { ManualTiming, settled } from "#/test/support/time/manual-timing.ts";
import { ScriptedStream } from "#/test/support/clients/scripted-stream.ts";

const UNAVAILABLE = new RpcError(Code.UNAVAILABLE, "away");

test("the backoff doubles up to its limit, and starts over after a reset", () => {
  const backoff = new Backoff(50, 300);
  expect([1, 2, 3, 4, 5].map(() => backoff.next())).toEqual([50, 100, 200, 300, 300]);
  backoff.reset();
  expect(backoff.next()).toBe(50);
});

/** Creates a fake client that grants leases with sequential IDs and logs their revocations. */
function setUp() {
  const timing = new ManualTiming();
  const log: string[] = [];
  const grantErrors: Error[] = [];
  let lastLeaseId = 0n;
  const client = {
    lease: {
      leaseGrant: async () => {
        const grantError = grantErrors.shift();
        if (grantError !== undefined) throw grantError;
        return create(LeaseGrantResponseSchema, { ID: ++lastLeaseId, TTL: 9n });
      },
      leaseRevoke: async ({ ID = 0n }: { ID?: bigint | string | number }) => {
        log.push(`revoke ${String(ID)}`);
      },
      leaseKeepAlive: () => new ScriptedStream<never, never>(),
    },
    connect: async () => {},
    moveOn: () => {},
  };
  const controller = new AbortController();
  onTestFinished(() => controller.abort());
  const acquire = (call: (leaseId: bigint, options: CallOptions) => Promise<string>) =>
    acquireWithLease(client, { ttlSeconds: 9, signal: controller.signal }, call, timing);
  return { timing, log, grantErrors, controller, acquire };
}

test("if the connection breaks during the wait, revokes the lease and retries with a new one", async () => {
  const { timing, log, acquire } = setUp();
  const acquiring = acquire(async (leaseId, { timeoutMs }) => {
    log.push(`ask with ${String(leaseId)} for ${String(timeoutMs)}`);
    if (leaseId < 3n) throw UNAVAILABLE;
    return "mine";
  });
  await timing.advance(1000);
  const { lease, response } = await acquiring;
  expect(response).toBe("mine");
  expect(log).toEqual([
    "ask with 1 for Infinity",
    "revoke 1",
    "ask with 2 for Infinity",
    "revoke 2",
    "ask with 3 for Infinity",
  ]);
  expect(lease.lost.aborted).toBe(false);
  lease.stop();
});

test("retries a lease grant that times out", async () => {
  const { timing, log, acquire, grantErrors } = setUp();
  grantErrors.push(new RpcError(Code.DEADLINE_EXCEEDED, "Deadline exceeded"));
  const acquiring = acquire(async () => "mine");
  await timing.advance(1000);
  expect((await acquiring).response).toBe("mine");
  expect(log).toEqual([]);
  (await acquiring).lease.stop();
});

test("retries after a rate limit, but not after a quota", async () => {
  const { timing, log, acquire } = setUp();
  const outcome = acquire(async (leaseId) => {
    throw new RpcError(
      Code.RESOURCE_EXHAUSTED,
      leaseId === 1n ? "kvorum: rate limit exceeded" : "kvorum: quota exceeded",
    );
  }).catch((error: Error) => error.message);
  await timing.advance(1000);
  expect(await outcome).toBe("kvorum: quota exceeded");
  expect(log).toEqual(["revoke 1", "revoke 2"]);
});

test("fails on a permanent error and revokes the lease", async () => {
  const { log, acquire } = setUp();
  const denied = new RpcError(Code.PERMISSION_DENIED, "etcdserver: permission denied");
  await expect(acquire(() => Promise.reject(denied))).rejects.toBe(denied);
  expect(log).toEqual(["revoke 1"]);
});

test("aborting the signal rejects the waiting call with the abort reason and revokes the lease", async () => {
  const { log, acquire, controller } = setUp();
  const acquiring = acquire(
    (_leaseId, { signal }) =>
      new Promise((_resolve, reject) => {
        signal?.addEventListener("abort", () => reject(new RpcError(Code.CANCELED, "canceled")));
      }),
  );
  const rejected = expect(acquiring).rejects.toThrow("enough");
  await settled();
  controller.abort(new Error("enough"));
  await rejected;
  expect(log).toEqual(["revoke 1"]);
});

test("replaces a lease that expires during the wait", async () => {
  const { timing, acquire } = setUp();
  const leaseIds: bigint[] = [];
  const acquiring = acquire((leaseId, { signal }) => {
    leaseIds.push(leaseId);
    if (leaseId === 2n) return Promise.resolve("mine");
    return new Promise((_resolve, reject) => {
      signal?.addEventListener("abort", () => reject(new RpcError(Code.CANCELED, "canceled")));
    });
  });
  await timing.advance(10_000);
  expect((await acquiring).response).toBe("mine");
  expect(leaseIds).toEqual([1n, 2n]);
  (await acquiring).lease.stop();
});
