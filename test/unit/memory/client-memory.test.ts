import { setImmediate as nextIteration } from "node:timers/promises";
import { beforeEach, expect, test, vi } from "vitest";
import { CallAccount } from "../../../server/memory/call-account.ts";
import { ClientMemory } from "../../../server/memory/client-memory.ts";
import type { ConnectionAccount } from "../../../server/memory/connection-account.ts";
import { CONNECTION_POLL_MS } from "../../../server/memory/limits.ts";
import type { Timer } from "../../../server/ports/clock.ts";
import type { BoundMethod } from "../../../server/rpc/service.ts";
import { ManualClock } from "../../support/time/manual-clock.ts";

const MB = 1_000_000;
/**
 * Tracks the memory that the server holds for its clients. Unsent responses count against the response budget, which is
 * divided into shares for hosts and connections. Above `maxTransitBytes`, connections are evicted.
 */
let memory: ClientMemory;
let clock: ManualClock;

beforeEach(() => {
  clock = new ManualClock();
  clock.nowMs = 0;
  memory = new ClientMemory({ responseBudgetBytes: 100 * MB, maxTransitBytes: 400 * MB }, clock);
});

function connect(host: string, unsentBytes = 0, bytesPerSecond = 0) {
  const state = { isEvicted: false };
  const sentBytes = (): number => (clock.nowMs / 1000) * bytesPerSecond;
  const close = (): void => void (state.isEvicted = true);
  const account = memory.open({ host, receivedBytes: () => 0, sentBytes, close });
  account.setBuffered(unsentBytes, 0);
  return Object.assign(state, { account, call: () => new CallAccount(memory, account) });
}

function advanceSeconds(seconds: number): void {
  clock.advance(seconds * 1000);
}

test("a connection that fills the response budget must wait, and other hosts and connections keep their shares", () => {
  const [greedy, neighbor, otherHost] = [connect("a", 100 * MB), connect("a"), connect("b")];
  expect([greedy, neighbor, otherHost].map(({ call }) => call().hasBudget(MB))).toEqual([false, true, true]);
  expect(otherHost.call().hasBudget(51 * MB)).toBe(false);
});

test("only the waiting calls that fit in the budget resume, and a finished call reserves nothing", async () => {
  const { account, call } = connect("a", 100 * MB);
  const calls = [call(), call(), call(), call()];
  const resumed: number[] = [];
  for (const [index, callAccount] of calls.entries())
    void callAccount.waitForBudget(MB).then(() => resumed.push(index));
  calls[1]?.close();
  account.setBuffered(98 * MB, 0);
  await nextIteration();
  expect(resumed).toEqual([1, 0, 2]);
});

test("a client may stop reading as long as the budget is not full", () => {
  const paused = connect("a", 99 * MB);
  advanceSeconds(3600);
  expect(paused.isEvicted).toBe(false);
});

test.each([
  [5, true],
  [30, false],
])(
  "with a full budget, a stalled client is evicted after %i s, but a slow or small one is not",
  (timeoutSeconds, hasWaitingCall) => {
    const [stalled, slow, small] = [connect("a", 60 * MB), connect("a", 60 * MB, 2000), connect("a", MB)];
    if (hasWaitingCall) void slow.call().waitForBudget(MB);
    advanceSeconds(timeoutSeconds - 1);
    expect(stalled.isEvicted).toBe(false);
    advanceSeconds(1);
    expect([stalled.isEvicted, slow.isEvicted, small.isEvicted]).toEqual([true, false, false]);
  },
);

test("slow readers do not starve a response that is larger than its connection's share of the budget", () => {
  for (let i = 0; i < 1000; i++) connect("a", MB / 10, 2000);
  void connect("a").call().waitForBudget(MB);
  advanceSeconds(1);
  expect(memory.waiting.isEmpty).toBe(true);
});

test("above the limit, the host that uses the most memory loses connections, idle ones first", () => {
  const [otherHost, busy] = [connect("b"), connect("a", 0, MB)];
  otherHost.call().charge(100 * MB);
  const idle = Array.from({ length: 299 }, () => connect("a"));
  for (const { call } of idle) call().charge(MB);
  for (let polls = 0; polls < 8; polls++) {
    busy.account.setBuffered(0, 0);
    clock.advance(CONNECTION_POLL_MS);
  }
  busy.call().charge(2 * MB);
  expect([otherHost.isEvicted, busy.isEvicted, idle.filter(({ isEvicted }) => isEvicted).length]).toEqual([
    false,
    false,
    51,
  ]);
});

test("one huge response neither blocks nor closes its connection", () => {
  const client = connect("a");
  const huge = client.call();
  huge.chargeUntilEncoded(1000 * MB);
  huge.reserve(1000 * MB);
  expect([client.isEvicted, client.call().hasBudget(MB)]).toEqual([false, true]);
});

test.each([
  ["v3lockpb.Lock", "Lock", MB, false],
  ["etcdserverpb.Lease", "LeaseGrant", 30, false],
  ["etcdserverpb.KV", "Put", 30, false],
  ["etcdserverpb.KV", "Range", 30, true],
  ["etcdserverpb.Auth", "RoleGet", MB, true],
])("with a full budget, a call to %s/%s with responses of %d bytes must wait: %s", (service, name, bytes, waits) => {
  const method = { service, name } as BoundMethod;
  const call = connect("a", 100 * MB).call();
  call.onEncoded(method, bytes);
  expect((call.reserveForHandler(method) ?? call.reserveForEncoding(method)) !== undefined).toBe(waits);
});

test("a host with too many abandoned requests is rejected on every connection until they finish", () => {
  const abandoned = Array.from({ length: 51 }, () => {
    const { account, call } = connect("a");
    const callAccount = call();
    callAccount.charge(2 * MB);
    callAccount.beginHandling();
    callAccount.close();
    memory.close(account);
    return callAccount;
  });
  expect(() => connect("a").call().beginHandling()).toThrow(expect.objectContaining({ fault: "too-many-requests" }));
  expect(() => connect("b").call().beginHandling()).not.toThrow();
  abandoned[0]?.endHandling();
  expect(() => connect("a").call().beginHandling()).not.toThrow();
});

test("a connection is polled once after activity and as long as responses are unsent, but not while it is idle", () => {
  const refresh = vi.fn<() => void>();
  const account = memory.open({ host: "a", receivedBytes: () => 0, sentBytes: () => 0, refresh, close: () => {} });
  const pollsAfter = (activity: () => void): number => {
    refresh.mockClear();
    activity();
    advanceSeconds(10);
    return refresh.mock.calls.length;
  };
  expect(pollsAfter(() => account.add(MB, 0))).toBe(1);
  expect(pollsAfter(() => {})).toBe(0);
  expect(pollsAfter(() => account.setBuffered(1, 0))).toBe(40);
  expect(pollsAfter(() => account.setBuffered(0, 0))).toBe(1);
});

test("a transport that reports its buffers when it is polled stays polled, and the timer stops with the last connection", () => {
  let polls = 0;
  const open = (): ConnectionAccount => {
    const refresh = (): void => {
      polls++;
      account.setBuffered(0, 0);
    };
    const account = memory.open({ host: "a", receivedBytes: () => 0, sentBytes: () => 0, refresh, close: () => {} });
    account.setBuffered(0, 0);
    return account;
  };
  const every = vi.spyOn(clock, "every");
  const [first, second] = [open(), open()];
  advanceSeconds(1);
  memory.close(first);
  advanceSeconds(1);
  expect([polls, every.mock.calls.length]).toEqual([12, 1]);
  const cancel = vi.spyOn(every.mock.results[0]?.value as Timer, "cancel");
  memory.close(second);
  expect(cancel).toHaveBeenCalledOnce();
});
