import * as fc from "fast-check";
import { expect, test } from "vitest";
import { runToCompletion, type Slices } from "#/server/lib/base/slices.ts";
import { keyRange } from "#/server/state/mvcc/key-range.ts";
import { putPayloadBytes } from "#/server/state/mvcc/record-codec.ts";
import { AccountTable } from "#/server/state/policy/account-table.ts";
import { ActivePolicy } from "#/server/state/policy/active-policy.ts";
import { committedBytes } from "#/server/state/policy/committed-bytes.ts";
import { parsePolicy } from "#/server/state/policy/parse-policy.ts";
import type { Policy } from "#/server/state/policy/policy.ts";
import { bytes, TestMachine, text, type RequestInit } from "#/test/support/storage/test-machine.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const PREFIXES = ["", "/", "/a", "/a/", "/a/a/", "/a/b", "/b/", "/b/a/"];
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

const key = fc
  .array(fc.constantFrom("/a", "/b", "/", "a", "/c"), { minLength: 1, maxLength: 4 })
  .map((parts) => parts.join(""));
const put = fc.record({
  key: key.map(bytes),
  value: fc.nat(200).map((length) => new Uint8Array(length)),
  lease: fc.constantFrom(0n, 0n, 1n, -2n),
});
const deletion = fc.record({ key: key.map(bytes), rangeEnd: fc.oneof(fc.constant(""), key).map(bytes) });
const operation = fc.oneof(
  put.map((value) => ({ request: { case: "requestPut" as const, value } })),
  deletion.map((value) => ({ request: { case: "requestDeleteRange" as const, value } })),
);
const request: fc.Arbitrary<RequestInit> = fc.oneof(
  put.map((value) => ({ put: value })),
  key.map((name) => ({ put: { key: bytes(name), ignoreValue: true } })),
  deletion.map((deleteRange) => ({ deleteRange })),
  fc.array(operation, { maxLength: 6 }).map((success) => ({ txn: { success } })),
  fc.constantFrom(1n, -2n).map((ID) => ({ leaseGrant: { ID, TTL: 60n } })),
  // The leader proposes this entry when a lease expires.
  fc.constantFrom(1n, -2n).map((ID) => ({ leaseRevoke: { ID } })),
);
const policy = fc
  .tuple(fc.subarray(PREFIXES), fc.subarray(PREFIXES.filter((prefix) => prefix.endsWith("/"))))
  .map(([own, groups]) =>
    parsePolicy({ limits: [...own.map((prefix) => ({ prefix })), ...groups.map((eachUnder) => ({ eachUnder }))] }),
  );
const step = fc.oneof(
  { weight: 10, arbitrary: request.map((init) => ({ kind: "request" as const, init })) },
  { weight: 1, arbitrary: policy.map((next) => ({ kind: "policy" as const, next })) },
  { weight: 1, arbitrary: fc.constantFrom("/a/a/", "/a/", "/b").map((under) => ({ kind: "fill" as const, under })) },
  { weight: 3, arbitrary: fc.constantFrom("compact", "restart", "snapshot", "sweep").map((kind) => ({ kind })) },
);

/** Returns the names of a key's accounts, straight from the rules in the manual. */
function expectedAccounts({ limits }: Policy, name: string): readonly string[] {
  const entries = limits.filter((entry) => entry.kind !== "user").filter(({ prefix }) => name.startsWith(prefix));
  const own = entries.filter(({ kind }) => kind === "prefix").map(({ prefix }) => prefix);
  const tenants = entries
    .filter(({ kind }) => kind === "eachUnder")
    .map(({ prefix }) => prefix + (/^[^/]*\//.exec(name.slice(prefix.length))?.[0] ?? "*"));
  return [...new Set([...own, ...tenants])];
}

function scannedUsage(member: TestMachine, inForce: Policy) {
  const usage: Record<string, { keys: number; bytes: number }> = {};
  for (const kv of member.range(ALL_KEYS).kvs) {
    for (const name of expectedAccounts(inForce, text(kv.key))) {
      const total = (usage[name] ??= { keys: 0, bytes: 0 });
      total.keys++;
      total.bytes += putPayloadBytes(kv);
    }
  }
  return usage;
}

function countedUsage({ accounts }: ActivePolicy) {
  const used = [...accounts.namedAccounts(), ...accounts.tenantAccounts()].filter(
    (it) => it.keys !== 0 || it.bytes !== 0,
  );
  return Object.fromEntries(used.map((account) => [account.name, { keys: account.keys, bytes: account.bytes }]));
}

/** Returns a transaction that is too large for one time slice, and makes a count take several. */
function fill(under: string): RequestInit {
  const puts = Array.from({ length: 1100 }, (_, i) => ({ key: bytes(`${under}${String(i)}`), value: bytes("v") }));
  return { txn: { success: puts.map((value) => ({ request: { case: "requestPut" as const, value } })) } };
}

test("the totals equal a full scan after any writes, compactions, restarts, snapshots and policy changes", async () => {
  let stepsDuringCounts = 0;
  const property = fc.property(policy, fc.array(step, { minLength: 10, maxLength: 30 }), (first, steps) => {
    let [member, active, wanted] = [new TestMachine(), new ActivePolicy(), first];
    let adoption: Slices<void> | undefined;
    // This follows the member's poll, but interleaves the slices of a count with those of the writes.
    const poll = (): void => {
      if (!active.isCurrent(wanted, member.machine.mvcc)) adoption ??= active.adopt(wanted, member.machine.mvcc);
      if (adoption?.next().done === true) adoption = undefined;
    };
    for (const next of steps) {
      poll();
      if (adoption) stepsDuringCounts++;
      if (next.kind === "request") member.run(member.begin(next.init), poll);
      else if (next.kind === "fill") member.run(member.begin(fill(next.under)), poll);
      else if (next.kind === "policy") wanted = next.next;
      else if (next.kind === "compact") member.compact(member.machine.mvcc.currentRevision);
      else if (next.kind === "sweep") active.accounts.dropUnusedTenants();
      else member = member.restarted();
      if (next.kind === "restart") [active, adoption] = [new ActivePolicy(), undefined];
      if (active.isCurrent(active.policy, member.machine.mvcc))
        expect(countedUsage(active)).toEqual(scannedUsage(member, active.policy));
    }
    while (!active.isCurrent(wanted, member.machine.mvcc)) poll();
    expect(countedUsage(active)).toEqual(scannedUsage(member, wanted));
  });
  await fc.assert(property, { numRuns: searchSize(80) });
  expect(stepsDuringCounts).toBeGreaterThan(searchSize(10));
});

test("a range has the accounts of all keys in it, and of no prefix that lies outside it", async () => {
  const property = fc.property(
    policy,
    fc.array(key),
    key,
    fc.oneof(key, fc.constant("\0")),
    (inForce, keys, from, to) => {
      fc.pre(to === "\0" || from < to);
      const accounts = new AccountTable(inForce.limits);
      for (const account of keys.flatMap((name) => accounts.forKey(name))) account.keys++;
      const inRange = keys.filter((name) => name >= from && (to === "\0" || name < to));
      const found = accounts.forRange(keyRange(bytes(from), bytes(to))).map(({ name }) => name);
      expect(found).toEqual(expect.arrayContaining(inRange.flatMap((name) => expectedAccounts(inForce, name))));
      const overlaps = (prefix: string) => from.startsWith(prefix) || (prefix > from && (to === "\0" || prefix < to));
      expect(found.filter((name) => !overlaps(name.replace(/\*$/, "")))).toEqual([]);
    },
  );
  await fc.assert(property, { numRuns: searchSize(2000) });
});

test("tenants beyond the maximum share an account until enough others have left", () => {
  const [member, active] = [new TestMachine(), new ActivePolicy(2)];
  const { mvcc } = member.machine;
  const inForce = parsePolicy({ limits: [{ eachUnder: "/" }] });
  runToCompletion(active.adopt(inForce, mvcc));
  for (const name of ["/a/1", "/b/1", "/c/1"]) member.put(name, "");
  member.delete("/a/1");
  expect(active.isCurrent(inForce, mvcc)).toBe(true);
  active.accounts.dropUnusedTenants();
  member.put("/c/2", "");
  expect(countedUsage(active)).toEqual({ "/b/": { keys: 1, bytes: 6 }, "/*": { keys: 2, bytes: 12 } });
  expect(active.isCurrent(inForce, mvcc)).toBe(false);
  runToCompletion(active.adopt(inForce, mvcc));
  expect(countedUsage(active)).toEqual({ "/b/": { keys: 1, bytes: 6 }, "/c/": { keys: 2, bytes: 12 } });
});

test("too many tenants under one entry displace neither that entry's earlier tenants nor those of another entry", () => {
  const [member, active] = [new TestMachine(), new ActivePolicy(1)];
  const adopt = () =>
    runToCompletion(
      active.adopt(parsePolicy({ limits: [{ eachUnder: "a/" }, { eachUnder: "b/" }] }), member.machine.mvcc),
    );
  adopt();
  for (const name of ["a/old/1", "a/new/1", "b/other/1"]) member.put(name, "");
  adopt();
  expect(Object.keys(countedUsage(active))).toEqual(["a/*", "a/old/", "b/other/"]);
});

test("an account keeps its activity when another entry takes over its prefix", () => {
  const [member, active] = [new TestMachine(), new ActivePolicy()];
  member.put("/a/1", "");
  runToCompletion(active.adopt(parsePolicy({ limits: [{ eachUnder: "/" }] }), member.machine.mvcc));
  active.accounts.forKey("/a/1")[0]?.activity.countRefusal("keys");
  runToCompletion(active.adopt(parsePolicy({ limits: [{ prefix: "/a/" }] }), member.machine.mvcc));
  expect(active.accounts.forKey("/a/1").map(({ activity }) => activity.refusals)).toEqual([{ keys: 1 }]);
});

test("the committed bytes add up the outermost quotas and those of the tenants that have keys", () => {
  const [member, active] = [new TestMachine(), new ActivePolicy()];
  for (const name of ["/t/a/1", "/t/b/1", "/t/big/1"]) member.put(name, "");
  const limits = [
    { eachUnder: "/t/", bytes: 1 },
    { prefix: "/t/big/", bytes: 10 },
    { prefix: "/x/", bytes: 100 },
    { prefix: "/x/y/", bytes: 1000 },
    { prefix: "/", keys: 5 },
  ];
  runToCompletion(active.adopt(parsePolicy({ limits }), member.machine.mvcc));
  expect(committedBytes(active.accounts)).toBe(112);
});
