import { create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { WatchResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { LeasingSession } from "#/server/api/proxy/leasing/leasing-session.ts";
import type { WatchSink } from "#/server/api/proxy/watch/watch-ranges.ts";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { ManualTiming, settled } from "#/test/support/time/manual-timing.ts";

/**
 * Creates a session against a fake cluster that the test controls. A session holds the lease under which a proxy owns
 * its cached keys, and watches for revocations of that ownership.
 */
function setUp() {
  const timing = new ManualTiming();
  const log: string[] = [];
  const cluster = {
    granted: 0n,
    revision: 10n,
    renew: async (): Promise<number> => 60,
    read: async (): Promise<void> => undefined,
    lateMs: 0,
  };
  const sinks: WatchSink[] = [];
  const session = new LeasingSession({
    leases: {
      grant: async () => ({ leaseId: ++cluster.granted, ttlSeconds: 60, revision: cluster.revision }),
      renew: () => cluster.renew(),
      revoke: async (leaseId) => void log.push(`revoke ${String(leaseId)}`),
    },
    openWatch: (_keys, _token, sink) => {
      sinks.push(sink);
      return { close: () => void log.push("watch closed") };
    },
    keys: { key: new Uint8Array(), rangeEnd: new Uint8Array() },
    checkReadAccess: () => cluster.read(),
    // `lateMs` simulates a process pause, after which timers fire late.
    timing: { nowMs: () => timing.nowMs() + cluster.lateMs, sleep: (ms, signal) => timing.sleep(ms, signal) },
    logger: {
      debug: () => undefined,
      info: () => undefined,
      warn: (message, fields) => void log.push(`${message}: ${String(fields?.["reason"])}`),
      error: () => undefined,
    },
    onEvents: () => undefined,
    onEnd: () => void log.push("end"),
  });
  onTestFinished(async () => {
    void session.close();
    await timing.advance(10_000);
  });
  return { timing, log, cluster, sinks, session };
}

test("keeps a lease that is renewed, and starts the watch after the revision of the grant", async () => {
  const { timing, log, session, sinks } = setUp();
  await timing.advance(600_000);
  expect(session.leaseId).toBe(1n);
  expect(sinks.map(({ nextRevision }) => nextRevision)).toEqual([11n]);
  expect(log).toEqual([]);
});

test.each([
  ["ends within half a second if the cluster refuses", Code.INVALID_ARGUMENT, undefined],
  ["continues if the cluster is unreachable for", Code.UNAVAILABLE, 1n],
])("a session %s a read without a user", async (_, code, leaseId) => {
  const { cluster, timing, session } = setUp();
  await timing.advance(3000);
  cluster.read = () => Promise.reject(new RpcError(code, "failure"));
  await timing.advance(500);
  expect(session.leaseId).toBe(leaseId);
});

test("reports no lease ID once the lease may have expired, even if no timer has fired", async () => {
  const { cluster, session } = setUp();
  await settled();
  cluster.lateMs = 59_499;
  expect(session.leaseId).toBe(1n);
  cluster.lateMs = 59_500;
  expect(session.leaseId).toBe(undefined);
});

test("ends the session if a renewal arrives after the lease may have expired, because revocations may have been missed", async () => {
  const { cluster, timing, log, session } = setUp();
  const renewal = Promise.withResolvers<number>();
  cluster.renew = () => renewal.promise;
  await timing.advance(20_000);
  cluster.lateMs = 40_000;
  renewal.resolve(60);
  await settled();
  expect(log).toContain("the leasing session ended; starting a new one: the cluster did not renew the lease in time");
  cluster.lateMs = 0;
  await timing.advance(1000);
  expect(session.leaseId).toBe(2n);
});

test.each([
  ["the lease has expired", async () => 0, "the lease expired or was revoked"],
  [
    "a renewal gets no response",
    () => new Promise<number>(() => undefined),
    "the cluster did not renew the lease in time",
  ],
  ["a renewal is rejected", () => Promise.reject(new Error("no")), "no"],
])("ends the session and starts a new one when %s", async (_label, renew, reason) => {
  const { cluster, timing, log, session } = setUp();
  cluster.renew = renew;
  await timing.advance(60_000);
  expect(log.slice(0, 4)).toEqual([
    "watch closed",
    "end",
    "revoke 1",
    `the leasing session ended; starting a new one: ${reason}`,
  ]);
  cluster.renew = async () => 60;
  await timing.advance(1000);
  expect(session.leaseId).toBeGreaterThan(1n);
});

test("ends the session when its watch is canceled, because revocations would be missed", async () => {
  const { timing, log, session, sinks } = setUp();
  await settled();
  sinks[0]!.deliver(create(WatchResponseSchema, { canceled: true, compactRevision: 20n }));
  await settled();
  expect(log.slice(0, 3)).toEqual(["watch closed", "end", "revoke 1"]);
  expect(session.leaseId).toBe(undefined);
  await timing.advance(1000);
  expect(session.leaseId).toBe(2n);
});

test.each([
  ["an event", { events: [{ kv: { modRevision: 30n } }], header: { revision: 40n } }, 31n],
  ["a progress notification", { header: { revision: 40n } }, 41n],
  ["the creation response", { created: true, header: { revision: 40n } }, 11n],
  ["a progress notification from a lagging member", { header: { revision: 5n } }, 11n],
])("tracks the revision at which to resume the watch after %s", async (_label, response, next) => {
  const { sinks } = setUp();
  await settled();
  sinks[0]!.deliver(create(WatchResponseSchema, response));
  expect(sinks[0]!.nextRevision).toBe(next);
});

test("closing the session revokes its lease and starts no new session", async () => {
  const { timing, log, session } = setUp();
  await settled();
  await session.close();
  await timing.advance(100_000);
  expect([session.leaseId, log]).toEqual([undefined, ["watch closed", "end", "revoke 1"]]);
});
