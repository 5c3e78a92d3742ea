import * as fc from "fast-check";
import { beforeEach, describe, expect, test } from "vitest";
import { SizeAccounting } from "#/server/storage/backend/size-accounting.ts";
import { WriteBuffer } from "#/server/storage/backend/write-buffer.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { Lessor } from "#/server/state/lease/lessor.ts";
import { decodeLease, encodeLease, leaseKey } from "#/server/state/lease/lease-record.ts";

let buffer: WriteBuffer;
let lessor: Lessor;

function newLessor(persistCheckpoints = false): Lessor {
  buffer = new WriteBuffer();
  return new Lessor({ buffer, sizes: new SizeAccounting(), minTtlSeconds: 2, persistCheckpoints });
}

beforeEach(() => {
  lessor = newLessor();
});

function keyNames(id: bigint): string[] {
  return runToCompletion(lessor.keysOf(id)).map((key) => Buffer.from(key).toString("latin1"));
}

describe("granting", () => {
  test("a grant raises a short TTL to the minimum, and accepts a negative ID", () => {
    expect(lessor.grant(-5n, 0, 0).ttlSeconds).toBe(2);
    expect(lessor.grant(6n, -1, 0).ttlSeconds).toBe(2);
    expect(lessor.grant(7n, 60, 0).ttlSeconds).toBe(60);
  });

  test.each([
    ["lease-not-found", 0n, 10],
    ["lease-ttl-too-large", 1n, 9_000_000_001],
    ["lease-exist", 9n, 10],
  ])("an invalid grant is rejected with %s", (fault, id, ttl) => {
    lessor.grant(9n, 10, 0);
    expect(() => lessor.grant(id, ttl, 0)).toThrow(fault);
  });

  test("a lease is stored in etcd's format, and its row is deleted on revocation", () => {
    const lease = decodeLease(Buffer.from("0890e6a990c3bfe8af2c10c0fc15", "hex"));
    expect(Buffer.from(leaseKey(lease.id)).toString("hex")).toBe("2c5fa1fc320a7310");
    expect(Buffer.from(encodeLease(lease)).toString("hex")).toBe("0890e6a990c3bfe8af2c10c0fc15");
    lessor.grant(lease.id, lease.ttlSeconds, 0);
    expect(buffer.get("lease", leaseKey(lease.id))).toEqual(encodeLease(lease));
    lessor.revoke(lease.id);
    expect(buffer.get("lease", leaseKey(lease.id))).toBe("deleted");
    expect(() => lessor.revoke(lease.id)).toThrow("lease-not-found");
  });
});

test("a grant or checkpoint that cannot be encoded changes nothing", () => {
  lessor = newLessor(true);
  expect(() => lessor.grant(2n ** 64n, 10, 0)).toThrow();
  expect(lessor.leaseCount).toBe(0);
  lessor.grant(1n, 10, 0);
  lessor.grant(2n, 10, 0);
  const checkpoints = [5, 2 ** 63].map((remainingTtlSeconds, index) => ({
    id: BigInt(index + 1),
    remainingTtlSeconds,
  }));
  expect(() => lessor.applyCheckpoints(checkpoints, 0)).toThrow();
  expect([1n, 2n].map((id) => lessor.lookup(id)?.remainingTtlSeconds)).toEqual([0, 0]);
});

describe("keys", () => {
  test("a key belongs to the lease that it was most recently attached to", () => {
    lessor.grant(1n, 10, 0);
    lessor.grant(2n, 10, 0);
    for (const key of ["b", "a", "c"]) lessor.attach(key, 1n);
    lessor.attach("b", 2n);
    lessor.detach("c");
    expect([keyNames(1n), keyNames(2n)]).toEqual([["a"], ["b"]]);
    expect([lessor.leaseOf("b"), lessor.leaseOf("c")]).toEqual([2n, 0n]);
  });

  test("a range may have leased keys only between the lowest and the highest one since there was none", () => {
    const overlaps = () => ["ac", "ad", "de", "fg", "g"].filter(([from, to]) => lessor.mayHaveKeysIn(from, to));
    lessor.attach("z", 1n);
    lessor.detach("z");
    expect(overlaps()).toEqual([]);
    for (const key of ["f", "c"]) lessor.attach(key, 1n);
    expect(overlaps()).toEqual(["ad", "de", "fg"]);
  });

  test("attaching a key to a missing lease records only the key's lease ID", () => {
    lessor.attach("a", 99n);
    expect(lessor.leaseOf("a")).toBe(99n);
    expect(keyNames(99n)).toEqual([]);
  });
});

describe("expiry", () => {
  test("nothing expires on a member that is not the primary lessor", () => {
    lessor.grant(1n, 10, 0);
    expect(lessor.expired(1e12, 10)).toEqual([]);
    expect(lessor.renew(1n, 0)).toEqual({ kind: "not-primary" });
    expect(lessor.remainingMs(1n, 5000)).toBe(10_000);
    expect(lessor.remainingMs(2n, 5000)).toBeUndefined();
  });

  test("the primary reports leases in expiry order, and reports them again after a delay", () => {
    lessor.promote(0, 0);
    lessor.grant(1n, 20, 0);
    lessor.grant(2n, 10, 0);
    lessor.grant(3n, 15, 0);
    expect(runToCompletion(lessor.list()).map(({ id }) => id)).toEqual([2n, 3n, 1n]);
    expect(lessor.expired(9999, 10)).toEqual([]);
    expect(lessor.expired(15_000, 1)).toEqual([2n]);
    expect(lessor.expired(15_000, 10)).toEqual([3n]);
    expect(lessor.expired(15_000, 10)).toEqual([]);
    lessor.revoke(3n);
    expect(lessor.expired(18_000, 10)).toEqual([2n]);
  });

  test("renewal extends a lease, but cannot revive an expired one", () => {
    lessor.promote(0, 0);
    lessor.grant(1n, 10, 0);
    expect(lessor.renew(1n, 9000)).toEqual({ kind: "renewed", ttlSeconds: 10, hadCheckpoint: false });
    expect(lessor.expired(18_999, 10)).toEqual([]);
    expect(lessor.renew(1n, 19_000)).toEqual({ kind: "expired" });
    expect(lessor.expired(19_000, 10)).toEqual([1n]);
    expect(lessor.renew(7n, 0)).toEqual({ kind: "unknown" });
  });

  test("postpone extends leases by the time during which the primary could not receive keep-alives", () => {
    lessor.promote(0, 0);
    lessor.grant(1n, 10, 0);
    lessor.grant(2n, 20, 0);
    lessor.postpone(8000);
    expect(lessor.remainingMs(1n, 10_000)).toBe(8000);
    expect(lessor.expired(17_999, 10)).toEqual([]);
    expect(lessor.expired(18_000, 10)).toEqual([1n]);
    expect(lessor.expired(28_000, 10)).toEqual([1n, 2n]);
    lessor.demote();
    lessor.postpone(8000);
    expect(lessor.remainingMs(1n, 0)).toBe(10_000);
  });

  test("a new primary gives every lease its full TTL plus an allowance for the election", () => {
    lessor.grant(1n, 10, 0);
    lessor.promote(100_000, 1000);
    expect(lessor.remainingMs(1n, 100_000)).toBe(11_000);
    expect(lessor.expired(111_000, 10)).toEqual([1n]);
    lessor.demote();
    expect(lessor.expired(1e12, 10)).toEqual([]);
    lessor.promote(200_000, 0);
    expect(lessor.expired(209_999, 10)).toEqual([]);
    expect(lessor.expired(210_000, 10)).toEqual([1n]);
  });

  test("a renewal keeps the allowance for the election, during which the previous leader may still renew", () => {
    lessor.grant(1n, 10, 0);
    lessor.promote(100_000, 1000);
    lessor.grant(2n, 10, 100_000);
    for (const nowMs of [100_100, 100_200]) for (const id of [1n, 2n]) lessor.renew(id, nowMs);
    expect([1n, 2n].map((id) => lessor.remainingMs(id, 100_200))).toEqual([10_800, 10_000]);
    lessor.renew(1n, 102_000);
    expect(lessor.remainingMs(1n, 102_000)).toBe(10_000);
  });

  test("leases that were all refreshed at once have their expiry spread over several seconds", () => {
    for (let id = 1n; id <= 2000n; id++) lessor.grant(id, 5, 0);
    lessor.promote(0, 0);
    while (lessor.hasUnscheduled) lessor.scheduleSlice();
    expect([4999, 5000, 6000, 7000].map((nowMs) => lessor.expired(nowMs, 2000).length)).toEqual([0, 750, 750, 500]);
  });

  test("a new primary schedules lease expiry in time slices, and serves all leases in the meantime", () => {
    for (let id = 1n; id <= 3000n; id++) lessor.grant(id, 10 + Number(id), 0);
    lessor.promote(0, 1000);
    lessor.postpone(500);
    expect(lessor.remainingMs(2000n, 0)).toBe(2_011_500);
    expect(lessor.renew(2500n, 0).kind).toBe("renewed");
    for (const id of [1n, 2999n]) lessor.revoke(id);
    lessor.grant(5000n, 2, 0);
    expect(lessor.hasUnscheduled).toBe(true);
    const listed = runToCompletion(lessor.list()).map(({ id }) => id);
    expect([listed.length, listed[0], listed[1]]).toEqual([2999, 5000n, 2n]);
    expect(lessor.expired(1e9, 5000)).toEqual(listed);
  });

  test("the expiry queue agrees with a simple model for any sequence of grants, renewals and revocations", async () => {
    const id = fc.bigInt({ min: 1n, max: 20n });
    const step = fc.oneof(
      fc.record({ kind: fc.constant("grant" as const), id, ttl: fc.integer({ min: 2, max: 9 }) }),
      fc.record({ kind: fc.constantFrom("renew" as const, "revoke" as const), id, ttl: fc.constant(0) }),
      fc.record({ kind: fc.constant("wait" as const), id, ttl: fc.integer({ min: 0, max: 5 }) }),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 200, size: "max" }), (steps) => {
        const subject = newLessor();
        subject.promote(0, 0);
        const due = new Map<bigint, { at: number; readonly ttl: number }>();
        let now = 0;
        for (const { kind, id: lease, ttl } of steps) {
          const existing = due.get(lease);
          if (kind === "grant" && !existing) {
            subject.grant(lease, ttl, now);
            due.set(lease, { at: now + ttl * 1000, ttl });
          } else if (kind === "renew" && existing) {
            subject.renew(lease, now);
            if (existing.at > now) existing.at = now + existing.ttl * 1000;
          } else if (kind === "revoke" && existing) {
            subject.revoke(lease);
            due.delete(lease);
          } else if (kind === "wait") {
            now += ttl * 1000;
            const expected = [...due].filter(([, { at }]) => at <= now).map(([expiring]) => expiring);
            expect(new Set(subject.expired(now, 100))).toEqual(new Set(expected));
            for (const expiring of expected) {
              subject.revoke(expiring);
              due.delete(expiring);
            }
          }
        }
        expect(subject.leaseCount).toBe(due.size);
      }),
    );
  });
});

describe("checkpoints", () => {
  test("long leases are checkpointed every five minutes with their remaining TTL", () => {
    lessor.promote(0, 0);
    lessor.grant(1n, 3600, 0);
    lessor.grant(2n, 100, 0);
    expect(lessor.checkpoints(299_000, 10)).toEqual([]);
    expect(lessor.checkpoints(300_000, 10)).toEqual([{ id: 1n, remainingTtlSeconds: 3300 }]);
    expect(lessor.checkpoints(300_001, 10)).toEqual([]);
  });

  test("a primary checkpoints a lease again five minutes after it has applied the last checkpoint", () => {
    lessor.promote(0, 0);
    lessor.grant(1n, 3600, 0);
    lessor.applyCheckpoints(lessor.checkpoints(300_000, 10), 301_000);
    expect(lessor.checkpoints(600_999, 10)).toEqual([]);
    expect(lessor.checkpoints(601_000, 10)).toEqual([{ id: 1n, remainingTtlSeconds: 2999 }]);
  });

  test("a checkpoint does not shorten a lease that a new primary has yet to schedule", () => {
    const ids = Array.from({ length: 1001 }, (_, index) => BigInt(index + 1));
    for (const id of ids) lessor.grant(id, 3600, 0);
    lessor.promote(0, 0);
    expect(lessor.hasUnscheduled).toBe(true);
    lessor.applyCheckpoints(
      ids.map((id) => ({ id, remainingTtlSeconds: 100 })),
      0,
    );
    while (lessor.hasUnscheduled) lessor.scheduleSlice();
    expect(Math.min(...ids.map((id) => lessor.remainingMs(id, 0)))).toBeGreaterThanOrEqual(3_600_000);
  });

  test("a new primary resumes from the checkpoint", () => {
    lessor = newLessor(true);
    lessor.grant(1n, 3600, 0);
    lessor.applyCheckpoints([{ id: 1n, remainingTtlSeconds: 100 }], 0);
    expect(decodeLease(buffer.get("lease", leaseKey(1n)) as Uint8Array).remainingTtlSeconds).toBe(100);
    lessor.promote(0, 0);
    expect(lessor.remainingMs(1n, 0)).toBe(100_000);
    expect(lessor.renew(1n, 0)).toMatchObject({ hadCheckpoint: true });
  });
});
