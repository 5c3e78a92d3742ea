import { expect, test, vi } from "vitest";
import { DataSender } from "#/server/api/http2/data-sender.ts";
import { HeaderEncoder } from "#/server/api/http2/header-encoder.ts";
import { Output } from "#/server/api/http2/output.ts";
import { Stream } from "#/server/api/http2/stream.ts";
import { SHARE_NAMES } from "#/server/lib/memory/client-memory.ts";
import { MB, testMemory } from "./test-memory.ts";

const LIMITS = { requestBytes: 100 * MB, responseBytes: 100 * MB, maxInputBytes: 400 * MB };

/** Gives a connection a response that it has not read. */
function withUnsent(connection, bytes) {
  connection.call().response.set(bytes);
  connection.setBuffered(bytes, 0);
  return connection;
}

test("a client may stop reading as long as no call waits for its memory", () => {
  const { connect, clock } = testMemory(LIMITS);
  const paused = withUnsent(connect(), 99 * MB);
  clock.advance(3_600_000);
  expect(paused.isClosed).toBe(false);
});

test("while a call waits, a stalled client is closed after 5 s, but a slow or small one is not", async () => {
  const { connect, pass } = testMemory(LIMITS);
  const clients = [
    withUnsent(connect("a"), 60 * MB),
    withUnsent(connect("a", 2000), 60 * MB),
    withUnsent(connect("a"), MB),
  ];
  void clients[1].call().reserveResponse(MB);
  await pass(4750);
  expect(clients[0].isClosed).toBe(false);
  await pass(250);
  expect(clients.map(({ isClosed }) => isClosed)).toEqual([true, false, false]);
});

test("many stalled clients that each hold little are closed until they hold a quarter of the share", async () => {
  const { connect, pass } = testMemory(LIMITS);
  const stalled = Array.from({ length: 100 }, (_, host) => withUnsent(connect(String(host)), MB));
  const client = connect();
  for (let count = 0; count < 200; count++) void client.call().reserveResponse(MB);
  await pass(5000);
  expect(stalled.filter(({ isClosed }) => !isClosed)).toHaveLength(25);
});

test("a stalled client that has the overdraft is closed when another host waits for it", async () => {
  const { connect, pass } = testMemory(LIMITS);
  const [stalled, other] = [connect("a"), connect("b").call()];
  expect(stalled.call().reserveResponse(150 * MB)).toBeUndefined();
  stalled.setBuffered(150 * MB, 0);
  void other.reserveResponse(150 * MB);
  await pass(5000);
  expect([stalled.isClosed, other.response.bytes]).toEqual([true, 150 * MB]);
});

test.each([
  ["nothing", 0, 1, true],
  ["2 KB a second", 500, 1, false],
  ["one message of equal size after the other", MB, 100, false],
])(
  "a stream with the overdraft on a busy connection, whose client takes %s",
  async (_, bytesPerPoll, messageCount, isCanceled) => {
    const { connect, pass } = testMemory(LIMITS);
    const client = connect("a", MB);
    const [holder, other] = [client.call(), connect("b").call()];
    const output = new Output();
    let unsentMessages = messageCount;
    const sendNext = () => unsentMessages-- > 0 && sender.send(stream, new Uint8Array(MB));
    const sender = new DataSender(output, new HeaderEncoder(), { onSent: sendNext, onEnd: () => undefined });
    const stream = (holder.output = Object.assign(new Stream(1, 0, 0), { abort: () => holder.close() }));
    sender.window = Infinity;
    sendNext();
    for (const call of [holder, other]) void call.reserveResponse(150 * MB);
    await pass(10_000, () => {
      sender.adjustWindow(stream, bytesPerPoll);
      do sender.pump();
      while (output.take().length > 0);
    });
    expect([holder.isClosed, client.isClosed]).toEqual([isCanceled, false]);
  },
);

test("a paused stream keeps the overdraft as long as no call waits", async () => {
  const { connect, pass } = testMemory(LIMITS);
  const holder = connect("a", MB).call();
  holder.output = { blockedAt: 0, abort: () => holder.close() };
  void holder.reserveResponse(150 * MB);
  await pass(10_000);
  expect(holder.isClosed).toBe(false);
});

test("a finished call leaves nothing in its open connection's account", () => {
  const { memory, connect } = testMemory({ ...LIMITS, eventBytes: 100 * MB });
  const call = connect().call();
  call.charge(MB);
  call.chargeStanding(MB);
  for (const reservation of [call.request, call.events, call.response]) void reservation.grow(MB);
  const held = () => [memory.inputBytes, memory.standingBytes, ...SHARE_NAMES.map((name) => memory[name].heldBytes)];
  expect(held()).not.toContain(0);
  call.close();
  expect(held()).toEqual([0, 0, 0, 0, 0]);
});

test("slow readers do not starve a response for which they leave no room", () => {
  const { connect } = testMemory(LIMITS);
  for (let count = 0; count < 1000; count++) withUnsent(connect("a", 2000), MB / 10);
  expect(connect("a").call().reserveResponse(MB)).toBeUndefined();
});

test("above the limit on input, the host that has sent the most loses connections, idle ones first", async () => {
  const { connect, pass } = testMemory(LIMITS);
  const [otherHost, busy] = [connect("b"), connect("a", MB)];
  otherHost.call().charge(100 * MB);
  const idle = Array.from({ length: 299 }, () => connect("a"));
  for (const { call } of idle) call().charge(MB);
  await pass(2000, () => busy.setBuffered(0, 0));
  busy.call().charge(2 * MB);
  expect([otherHost.isClosed, busy.isClosed, idle.filter(({ isClosed }) => isClosed).length]).toEqual([
    false,
    false,
    51,
  ]);
});

test("input gets the memory that responses leave, and never closes the reader of a large one", () => {
  const { connect } = testMemory({ ...LIMITS, trafficBytes: 400 * MB });
  const [reader, sender] = [connect("a"), connect("b")];
  void reader.call().reserveResponse(250 * MB);
  reader.setBuffered(250 * MB, 0);
  sender.charge(150 * MB);
  expect(sender.isClosed).toBe(false);
  sender.charge(1);
  expect([reader.isClosed, sender.isClosed]).toEqual([false, true]);
});

test("a reader is not closed when its huge response ends, although the socket still has a part of it", () => {
  const reader = testMemory({ ...LIMITS, maxInputBytes: MB, maxResponseBytes: 500 * MB }).connect();
  const call = reader.call();
  void call.reserveResponse(500 * MB);
  reader.setBuffered(500 * MB, 0);
  call.close();
  expect(reader.isClosed).toBe(false);
});

test("tiny responses that outgrow all room close the clients that have not read them for longest", async () => {
  const { connect, pass } = testMemory({ responseBytes: 10 * MB, maxResponseBytes: 70 * MB });
  const clients = Array.from({ length: 90 }, (_, index) => connect("a", index < 45 ? MB : 0));
  for (const client of clients) client.setBuffered(MB, 0);
  await pass(1000);
  expect(clients.some(({ isClosed }) => isClosed)).toBe(false);
  clients[0].setBuffered(2 * MB, 0);
  expect([clients.slice(0, 45), clients].map((some) => some.filter(({ isClosed }) => isClosed).length)).toEqual([
    0, 11,
  ]);
});

test.each([
  ["v3lockpb.Lock", "Lock", MB, false],
  ["etcdserverpb.Cluster", "MemberList", 30, false],
  ["etcdserverpb.Lease", "LeaseTimeToLive", MB, false],
  ["etcdserverpb.KV", "Put", MB, false],
  ["etcdserverpb.Auth", "RoleGet", MB, true],
])(
  "with a full share, a call to %s/%s with responses of %d bytes waits to encode: %s",
  (service, name, bytes, waits) => {
    const method = { service, name };
    const call = withUnsent(testMemory(LIMITS).connect(), 100 * MB).call();
    call.onEncoded(method, bytes);
    expect(call.reserveForEncoding(method) !== undefined).toBe(waits);
  },
);

test("a host with too many abandoned requests is rejected on every connection until they finish", () => {
  const { memory, connect } = testMemory(LIMITS);
  const abandoned = Array.from({ length: 51 }, () => {
    const call = connect("a").call();
    call.charge(2 * MB);
    call.beginHandling();
    call.close();
    memory.close(call.connection);
    return call;
  });
  expect(() => connect("a").call().beginHandling()).toThrow(expect.objectContaining({ fault: "too-many-requests" }));
  expect(() => connect("b").call().beginHandling()).not.toThrow();
  abandoned[0].endHandling();
  expect(() => connect("a").call().beginHandling()).not.toThrow();
});

test("a connection is polled once after activity and as long as responses are unsent, but not while it is idle", () => {
  const { memory, clock } = testMemory();
  const refresh = vi.fn<() => void>();
  const account = memory.open({ host: "a", receivedBytes: () => 0, sentBytes: () => 0, refresh, close: () => {} });
  const pollsAfter = (activity: () => void): number => {
    refresh.mockClear();
    activity();
    clock.advance(10_000);
    return refresh.mock.calls.length;
  };
  expect(pollsAfter(() => account.charge(MB))).toBe(1);
  expect(pollsAfter(() => {})).toBe(0);
  expect(pollsAfter(() => account.setBuffered(1, 0))).toBe(40);
  expect(pollsAfter(() => account.setBuffered(0, 0))).toBe(1);
});

test("a transport that reports its buffers when it is polled stays polled, and the timer stops with the last connection", () => {
  const { memory, clock } = testMemory();
  let polls = 0;
  const open = () => {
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
  clock.advance(1000);
  memory.close(first);
  clock.advance(1000);
  expect([polls, every.mock.calls.length]).toEqual([12, 1]);
  const cancel = vi.spyOn(every.mock.results[0]?.value, "cancel");
  memory.close(second);
  expect(cancel).toHaveBeenCalledOnce();
});
