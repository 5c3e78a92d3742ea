import { setImmediate as nextTurn } from "node:timers/promises";
import { beforeEach, expect, test } from "vitest";
import { CallAccount } from "../../../server/rpc/call-account.ts";
import { ClientMemory, LOOK_MS } from "../../../server/rpc/client-memory.ts";
import type { BoundMethod } from "../../../server/rpc/service.ts";

const MB = 1_000_000;
let memory: ClientMemory;
let seconds = 0;

beforeEach(() => {
  memory = new ClientMemory({ roomBytes: 100 * MB, maxBytes: 400 * MB });
  seconds = 0;
});

function connect(host: string, unsentBytes = 0, bytesPerSecond = 0) {
  const state = { isCut: false };
  const cut = (): void => void (state.isCut = true);
  const account = memory.open({ host, receivedBytes: () => 0, sentBytes: () => seconds * bytesPerSecond, cut });
  account.setBuffered(unsentBytes, 0);
  return Object.assign(state, { account, call: () => new CallAccount(memory, account) });
}

function pass(more: number): void {
  for (const until = seconds + more; seconds < until; seconds += LOOK_MS / 1000) memory.look();
}

test("whoever fills the room waits, and other hosts and connections have their shares", () => {
  const [greedy, neighbor, stranger] = [connect("a", 100 * MB), connect("a"), connect("b")];
  expect([greedy, neighbor, stranger].map(({ call }) => call().hasRoom(MB))).toEqual([false, true, true]);
  expect(stranger.call().hasRoom(51 * MB)).toBe(false);
});

test("as many calls go on as there is room for, and one that is over takes none", async () => {
  const { account, call } = connect("a", 100 * MB);
  const calls = [call(), call(), call(), call()];
  const resumed: number[] = [];
  for (const [at, one] of calls.entries()) void one.waitForRoom(MB).then(() => resumed.push(at));
  calls[1]?.close();
  account.setBuffered(98 * MB, 0);
  await nextTurn();
  expect(resumed).toEqual([1, 0, 2]);
});

test("a client may take nothing for as long as there is room", () => {
  const paused = connect("a", 99 * MB);
  pass(3600);
  expect(paused.isCut).toBe(false);
});

test.each([
  [5, true],
  [30, false],
])("in a full room a stalled client is cut after %i s, but no slow or modest one", (patience, isAwaited) => {
  const [stalled, slow, modest] = [connect("a", 60 * MB), connect("a", 60 * MB, 2000), connect("a", MB)];
  if (isAwaited) void slow.call().waitForRoom(MB);
  pass(patience - 1);
  expect(stalled.isCut).toBe(false);
  pass(1);
  expect([stalled.isCut, slow.isCut, modest.isCut]).toEqual([true, false, false]);
});

test("clients that read just enough do not starve an answer that is larger than a share", () => {
  for (let i = 0; i < 1000; i++) connect("a", MB / 10, 2000);
  void connect("a").call().waitForRoom(MB);
  pass(1);
  expect(memory.waiting.isEmpty).toBe(true);
});

test("beyond the limit the host that holds the most loses connections, silent ones first", () => {
  const [stranger, busy] = [connect("b"), connect("a", 0, MB)];
  stranger.call().keep(100 * MB);
  const silent = Array.from({ length: 299 }, () => connect("a"));
  for (const { call } of silent) call().keep(MB);
  pass(2);
  busy.call().keep(2 * MB);
  expect([stranger.isCut, busy.isCut, silent.filter(({ isCut }) => isCut).length]).toEqual([false, false, 51]);
});

test("one huge answer neither holds up its connection nor has it cut", () => {
  const client = connect("a");
  const huge = client.call();
  huge.owe(1000 * MB);
  huge.reserve(1000 * MB);
  expect([client.isCut, client.call().hasRoom(MB)]).toEqual([false, true]);
});

test.each([
  ["v3lockpb.Lock", "Lock", MB, false],
  ["etcdserverpb.Lease", "LeaseGrant", 30, false],
  ["etcdserverpb.KV", "Put", 30, false],
  ["etcdserverpb.KV", "Range", 30, true],
  ["etcdserverpb.Auth", "RoleGet", MB, true],
])("beside answers that fill the room, %s/%s with answers of %d bytes waits: %s", (service, name, bytes, waits) => {
  const method = { service, name } as BoundMethod;
  const call = connect("a", 100 * MB).call();
  call.onEncoded(method, bytes);
  expect((call.roomToHandle(method) ?? call.roomToEncode(method)) !== undefined).toBe(waits);
});

test("a host whose given-up requests are still held is refused new ones until they go, over whichever connection", () => {
  const abandoned = Array.from({ length: 51 }, () => {
    const { account, call } = connect("a");
    const one = call();
    one.keep(2 * MB);
    one.beginHandling();
    one.close();
    memory.close(account);
    return one;
  });
  expect(() => connect("a").call().beginHandling()).toThrow(expect.objectContaining({ fault: "too-many-requests" }));
  expect(() => connect("b").call().beginHandling()).not.toThrow();
  abandoned[0]?.endHandling();
  expect(() => connect("a").call().beginHandling()).not.toThrow();
});
