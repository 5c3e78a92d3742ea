import { expect, test } from "vitest";
import { limitLeases } from "#/server/api/services/policy/limit-leases.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { Account } from "#/server/state/policy/account.ts";
import { LeaseOwners } from "#/server/state/policy/lease-owners.ts";
import { parsePolicy } from "#/server/state/policy/parse-policy.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const lessorWith = (...ids: bigint[]) => ({ lookup: (id) => ids.find((each) => each === id), onRevoked: undefined });

test("a lease that a snapshot lacks stops counting, and the others follow the new lessor", () => {
  const [owners, user, next] = [new LeaseOwners(), Account.forUser("ann", {}), lessorWith(2n)];
  runToCompletion(owners.follow(lessorWith(1n, 2n)));
  for (const id of [1n, 2n]) owners.reserve(user)(id);
  runToCompletion(owners.follow(next));
  expect(user.activity.leases).toBe(1);
  next.onRevoked(2n);
  expect(user.activity.leases).toBe(0);
});

test("a canceled grant counts if the cluster applies it anyway", async () => {
  const [owners, account, clock] = [new LeaseOwners(), Account.forUser("ann", { leases: 2 }), new ManualClock()];
  const node = { clock, machine: { lessor: lessorWith(1n) } };
  const limiter = { hasUsers: true, demands: () => [{ account }], reserveLease: (user) => owners.reserve(user) };
  const grant = limitLeases(node, limiter, () => Promise.reject(new DomainError("canceled")));
  for (const ID of [1n, 2n]) await expect(grant({ ID }, {})).rejects.toThrow("canceled");
  await expect(grant({ ID: 3n }, {})).rejects.toThrow("quota-exceeded");
  clock.advance(10_000);
  expect(account.activity.leases).toBe(1);
});

test("a prefix cannot have a limit on leases", () => {
  expect(() => parsePolicy({ limits: [{ prefix: "/a/", leases: 1 }] })).toThrow(
    "limits[0].leases cannot apply to a prefix",
  );
});
