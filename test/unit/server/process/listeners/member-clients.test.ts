import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { MemberClients } from "#/server/process/listeners/member-clients.ts";
import { CallAccount } from "#/server/lib/memory/call-account.ts";
import { storeLimits } from "#/server/lib/memory/limits.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";

const MIB = 1024 * 1024;
const MEMORY_BYTES = 1024 * MIB;
const CONNECTION_BYTES = 110 * 1024;

/** Returns a member with 1 GiB and 4,200 connections, whose reads can fill its cache. */
function crowdedMember() {
  const { machine } = new TestMachine({ valueCacheBytes: storeLimits(MEMORY_BYTES, true).valueCacheBytes });
  const installer = {};
  const clients = new MemberClients(MEMORY_BYTES, { warn: () => undefined });
  clients.shareWith({ machine, state: { installer } }, {});
  const { memory } = clients.accounts;
  const connect = (host) => {
    const account = memory.open({ host, receivedBytes: () => 0, sentBytes: () => 0, close: () => undefined });
    account.chargeStanding(CONNECTION_BYTES);
    return account;
  };
  const accounts = Array.from({ length: 4200 }, (_, n) => connect(`host ${n % 50}`));
  onTestFinished(() => accounts.forEach((account) => memory.close(account)));
  const fillCache = () => {
    for (let main = 1; main <= 400; main++) {
      machine.mvcc.record({ main, sub: 0 });
      machine.mvcc.cacheFetched({ main, sub: 0 }, new Uint8Array(MIB));
    }
  };
  return { memory, mvcc: machine.mvcc, installer, accounts, fillCache };
}

test("a growing cache takes only spare memory, closes no connection, and lowers no limit", () => {
  const { memory, mvcc, accounts, fillCache } = crowdedMember();
  const { maxResponseBytes, spareBytes } = memory.limits;
  fillCache();
  accounts[0].chargeStanding(1024);
  expect(accounts.filter(({ isClosed }) => isClosed)).toHaveLength(0);
  expect(memory.limits.maxResponseBytes).toBeGreaterThan(maxResponseBytes - 1024);
  expect([mvcc.cacheBytes > spareBytes / 3, mvcc.cacheBytes <= spareBytes]).toEqual([true, true]);
});

test.each([
  ["a large response", (call, { maxResponseBytes }) => call.reserveResponse(maxResponseBytes)],
  ["further connections", (call, { spareBytes }) => call.connection.chargeStanding(spareBytes / 2)],
  ["unasked input", (call, { maxInputBytes }) => call.charge(maxInputBytes)],
])("the cache gives its memory to %s at once", async (_, take) => {
  const { memory, mvcc, accounts, fillCache } = crowdedMember();
  fillCache();
  const before = mvcc.cacheBytes;
  expect(take(new CallAccount(memory, accounts[0]), memory.limits)).toBeUndefined();
  await nextIteration();
  expect(mvcc.cacheBytes).toBeLessThan(before * 0.9);
});

test("the index of an incoming snapshot takes its memory from the clients", () => {
  const { memory, installer, accounts } = crowdedMember();
  const { trafficBytes } = memory.limits;
  installer.incomingMachine = { indexMemory: { usedBytes: 100 * MIB } };
  accounts[0].chargeStanding(-1);
  expect(memory.limits.trafficBytes).toBe(trafficBytes + 1 - 100 * MIB);
});
