import { expect, test } from "vitest";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { Logins } from "#/server/member/tasks/logins.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const TTL_MS = 300_000;
const TIMEOUT_MS = 7000;

function setUp(catchUp = () => Promise.reject(new Error("no leader"))) {
  const clock = new ManualClock();
  const applied = new AppliedIndex(5);
  return {
    clock,
    applied,
    logins: new Logins({
      clock,
      applied,
      catchUp,
      passwordHashOf: () => Uint8Array.of(1),
      hasEtcdPeer: () => false,
      ttlMs: TTL_MS,
      timeoutMs: TIMEOUT_MS,
    }),
  };
}

test("resolves a token immediately once its login is applied, until it has been unused for its TTL", () => {
  const { clock, logins } = setUp();
  logins.add("u", "abc.5");
  clock.advance(TTL_MS);
  expect(logins.userOf("abc.5")).toBe("u");
  clock.advance(TTL_MS + 1);
  expect(logins.userOf("abc.5")).toBe(undefined);
});

test("waits for the login entry of a token that another member issued", async () => {
  const { applied, logins } = setUp();
  const user = logins.userOf("abc.8");
  logins.add("u", "abc.8");
  applied.advanceTo(8);
  expect(await user).toBe("u");
});

test("waits one entry longer for a token that etcd issued, and accepts no other index", async () => {
  const { applied, logins } = setUp();
  const users = [logins.userOf("abc.5"), logins.userOf("def.6")];
  logins.add("u", "abc.6");
  applied.advanceTo(6);
  expect(await users[0]).toBe("u");
  logins.add("v", "def.7");
  applied.advanceTo(7);
  expect([await users[1], logins.userOf("abc.4"), logins.userOf("def.5")]).toEqual(["v", undefined, undefined]);
});

test("finds no user for a token whose login entry never arrives", async () => {
  const { clock, applied, logins } = setUp();
  const user = logins.userOf("abc.999");
  clock.advance(TIMEOUT_MS);
  expect(await user).toBe(undefined);
  applied.advanceTo(999);
});

test("rejects a token from before a restore as soon as the member has caught up", async () => {
  const barrier = Promise.withResolvers();
  const { applied, logins } = setUp(() => barrier.promise);
  const users = [logins.userOf("new.8"), logins.userOf("old.999")];
  await Promise.resolve();
  logins.add("u", "new.8");
  applied.advanceTo(8);
  barrier.resolve();
  expect([await users[0], await users[1]]).toEqual(["u", undefined]);
});

test("limits the number of waiting token lookups", async () => {
  const { clock, logins } = setUp();
  const waiting = Array.from({ length: 1000 }, (_, at) => logins.userOf(`abc.${String(at + 6)}`));
  expect(await logins.userOf("abc.6")).toBe(undefined);
  clock.advance(TIMEOUT_MS);
  for (const user of waiting) expect(await user).toBe(undefined);
  const next = logins.userOf("abc.6");
  expect(await Promise.race([next, Promise.resolve("waits")])).toBe("waits");
});

test("finds no user for a malformed token, and fails waiting lookups when the member stops", async () => {
  const { applied, logins } = setUp();
  expect(logins.userOf("abc")).toBe(undefined);
  const user = logins.userOf("abc.9");
  applied.fail("stopped");
  await expect(user).rejects.toMatchObject({ fault: "stopped" });
});

test("revokes the tokens of one user, or clears all tokens", () => {
  const { logins } = setUp();
  logins.add("u", "a.1");
  logins.add("v", "b.2");
  logins.revokeUser("u");
  expect([logins.userOf("a.1"), logins.userOf("b.2")]).toEqual([undefined, "v"]);
  logins.clear();
  expect(logins.userOf("b.2")).toBe(undefined);
});

test("a token is pending only until its login is applied, and a malformed one never is", () => {
  const { applied, logins } = setUp();
  for (const token of ["a.5", "a.6"]) logins.add("u", token);
  const pending = () => ["a.5", "a.6", "a.7", "a"].filter((token) => logins.isPending(token));
  expect(pending()).toEqual(["a.6", "a.7"]);
  applied.advanceTo(6);
  expect(pending()).toEqual(["a.7"]);
});
