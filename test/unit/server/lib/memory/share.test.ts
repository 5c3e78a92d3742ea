import { setImmediate as nextIteration } from "node:timers/promises";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { POLL_MS, SMALL_BYTES } from "#/server/lib/memory/client-limits.ts";
import { SHORTAGE_PERIOD_MS } from "#/server/lib/memory/response-limit.ts";
import { MB, testMemory } from "./test-memory.ts";

const LIMITS = { responseBytes: 60 * MB, maxResponseBytes: 100 * MB };

/** Reserves a response in a new call. */
function respond(connection, bytes = MB) {
  const call = connection.call();
  const wait = call.reserveResponse(bytes);
  const response = { call, isGranted: !wait };
  void wait?.then(() => (response.isGranted = true));
  return response;
}

const flood = (connection, count, bytes = MB) => Array.from({ length: count }, () => respond(connection, bytes));
const granted = (responses) => responses.filter(({ isGranted }) => isGranted).length;

test("a connection fills half of a share and the overdraft, a host two thirds, and other hosts the rest", () => {
  const { memory, connect } = testMemory(LIMITS);
  expect(granted(flood(connect("a"), 100))).toBe(30 + 1);
  expect(granted(Array.from({ length: 100 }, () => respond(connect("a"))))).toBe(10);
  expect(granted(Array.from({ length: 100 }, (_, host) => respond(connect(String(host)))))).toBe(20);
  expect(memory.responses.usedBytes).toBe(60 * MB);
});

test("a small response overtakes the large ones of its connection, and leaves room for other hosts", () => {
  const { connect } = testMemory(LIMITS);
  const busy = connect("a");
  flood(busy, 100);
  expect([respond(busy, SMALL_BYTES).isGranted, respond(busy, SMALL_BYTES + 1).isGranted]).toEqual([true, false]);
  for (let count = 0; count < 100; count++) flood(connect("a"), 20, SMALL_BYTES);
  expect(respond(connect("b"), 10 * MB).isGranted).toBe(true);
});

test("a connection's responses resume in order, and a finished call leaves the queue", async () => {
  const { memory, connect } = testMemory(LIMITS);
  const responses = flood(connect(), 36);
  for (const index of [0, 1, 32]) responses[index].call.close();
  await nextIteration();
  expect(responses.slice(31).map(({ call }) => call.response.bytes)).toEqual([MB, 0, MB, 0, 0]);
  expect([responses[32].isGranted, memory.responses.claims.size]).toEqual([true, 2]);
});

test("hosts take turns with the overdraft", async () => {
  const { connect } = testMemory(LIMITS);
  const responses = [...flood(connect("a"), 3, 90 * MB), ...flood(connect("b"), 2, 90 * MB)];
  const order = [];
  for (let turn = 0; turn < responses.length; turn++) {
    order.push(responses.findIndex(({ call }, index) => call.response.bytes > 0 && !order.includes(index)));
    responses[order.at(-1)].call.close();
    await nextIteration();
  }
  expect(order).toEqual([0, 1, 3, 2, 4]);
});

test("a huge response does not block its connection, and one beyond the limit fails with that limit", async () => {
  const client = testMemory(LIMITS).connect();
  const huge = respond(client, 100 * MB);
  client.setBuffered(100 * MB, 0);
  expect([huge.isGranted, respond(client).isGranted, client.inputBytes]).toEqual([true, true, 0]);
  await expect(huge.call.reserveResponse(1)).rejects.toMatchObject({
    fault: "response-too-large",
    detail: expect.stringContaining("(100000001 vs. 100000000)"),
  });
});

test("the end of a huge response in a socket's buffer keeps the next one waiting, but no other host", async () => {
  const { connect } = testMemory(LIMITS);
  const client = connect("a");
  client.setBuffered(100 * MB, 0);
  const next = respond(connect("b"), 100 * MB);
  expect([next.isGranted, respond(connect("c")).isGranted]).toEqual([false, true]);
  client.setBuffered(0, 0);
  await nextIteration();
  expect(next.isGranted).toBe(true);
});

test("a connection whose client is behind gets the overdraft only for a response that needs it", () => {
  const { memory, connect } = testMemory(LIMITS);
  const slow = connect();
  slow.setBuffered(MB, 0);
  flood(slow, 100);
  expect(memory.responses.overdraft).toBeUndefined();
});

test("a stream that its client has paused does not deadlock the connection's reads that reserve in steps", async () => {
  const client = testMemory(LIMITS).connect();
  client.setBuffered(MB, 0);
  let finished = 0;
  const read = async (call) => {
    for (const bytes of [MB, MB, 12 * MB]) await call.reserveResponse(bytes);
    call.close();
    finished++;
  };
  for (let count = 0; count < 40; count++) void read(client.call());
  for (let turn = 0; turn < 100; turn++) await nextIteration();
  expect(finished).toBe(40);
});

test("closing a connection frees its overdraft, even before its calls are closed", async () => {
  const { memory, connect } = testMemory(LIMITS);
  const client = connect("a");
  const [, waiting] = [respond(client, 90 * MB), respond(connect("b"), 90 * MB)];
  memory.close(client);
  await nextIteration();
  expect(waiting.isGranted).toBe(true);
});

test("calls that reserve a request and then a response in steps all finish, within the shares and one overdraft", async () => {
  const size = fc.oneof(fc.nat(SMALL_BYTES), fc.nat(6 * MB));
  const call = fc.record({ connection: fc.nat(4), request: size, parts: fc.array(size, { maxLength: 5 }) });
  await fc.assert(
    fc.property(fc.array(call, { maxLength: 20 }), fc.integer({ min: 1, max: 10 * MB }), async (calls, bytes) => {
      const { memory, connect } = testMemory({ requestBytes: bytes, responseBytes: bytes });
      const connections = ["a", "a", "a", "b", "c"].map((host) => connect(host));
      const held = new Map();
      await Promise.all(
        calls.map(async ({ connection, request, parts }) => {
          const account = connections[connection].call();
          await account.request.grow(request);
          for (const part of parts) {
            await account.reserveResponse(part);
            held.set(account, (held.get(account) ?? 0) + part);
            const amounts = [...held.values()];
            expect(amounts.reduce((sum, each) => sum + each) - Math.max(...amounts)).toBeLessThanOrEqual(bytes);
            await nextIteration();
          }
          held.delete(account);
          account.close();
        }),
      );
      expect([memory.requests.heldBytes, memory.responses.heldBytes]).toEqual([0, 0]);
    }),
  );
});

test("a response beyond four fifths of the share needs the overdraft, because the share would not count all of it", () => {
  const { memory, connect } = testMemory(LIMITS);
  expect(granted(flood(connect("a"), 2, 55 * MB))).toBe(1);
  expect(memory.responses.heldBytes).toBe(55 * MB);
});

test("a connection whose client is behind still gets the overdraft for a response that the share cannot hold", () => {
  const slow = testMemory(LIMITS).connect();
  slow.setBuffered(20 * MB, 0);
  expect(respond(slow, 90 * MB).isGranted).toBe(true);
});

test("a new call overtakes neither an earlier one of its connection, nor one that waits for the overdraft", async () => {
  const { connect } = testMemory(LIMITS);
  const client = connect("a");
  const [holder, waiter] = flood(client, 2, 90 * MB);
  const later = respond(client);
  holder.call.close();
  const other = respond(connect("b"), 90 * MB);
  expect([later.isGranted, other.isGranted]).toEqual([false, false]);
  await nextIteration();
  await nextIteration();
  expect([waiter.isGranted, later.isGranted, other.isGranted]).toEqual([true, true, false]);
});

test.each([
  ["a response in the share ends", ({ inShare }) => inShare.close()],
  ["a response in the share begins a long wait", ({ inShare }) => inShare.releaseShares()],
  ["the overdraft shrinks to a tiny encoded response", ({ huge }) => huge.onEncoded({}, 100)],
  ["a connection leaves more memory to the share", ({ limits, client }) => grow(limits, client)],
  ["the data leaves more memory to the share", ({ limits, clock }) => (grow(limits), clock.advance(POLL_MS))],
])("a waiting response resumes when %s", async (_, makeRoom) => {
  const limits = { ...LIMITS };
  const { connect, clock } = testMemory(limits);
  const client = connect();
  const [{ call: inShare }, { call: huge }, waiter] = [35, 90, 35].map((size) => respond(client, size * MB));
  await nextIteration();
  expect(waiter.isGranted).toBe(false);
  makeRoom({ inShare, huge, limits, client, clock });
  await nextIteration();
  expect(waiter.isGranted).toBe(true);
});

function grow(limits, connection) {
  limits.responseBytes *= 2;
  connection?.chargeStanding(-1);
}

test("a response gets the overdraft once its connection has sent its backlog", async () => {
  const { connect, pass } = testMemory(LIMITS);
  const client = connect("a", MB);
  client.setBuffered(MB, 0);
  const responses = flood(client, 31);
  await pass(POLL_MS);
  client.setBuffered(0, 0);
  expect(granted(responses)).toBe(30);
  await pass(POLL_MS);
  expect(granted(responses)).toBe(31);
});

test("a long call gives up the overdraft once the share has room for it, so that a huge response is served", async () => {
  const { connect } = testMemory(LIMITS);
  const busy = connect("a");
  const others = flood(busy, 30);
  const stream = respond(busy, 4 * MB);
  for (const { call } of others) call.close();
  const huge = respond(connect("b"), 90 * MB);
  await nextIteration();
  await nextIteration();
  expect([stream.call.response.bytes, huge.isGranted]).toEqual([4 * MB, true]);
});

test("a response waits while the limit is low for a short time", async () => {
  const limits = { ...LIMITS };
  const { connect, pass } = testMemory(limits);
  const client = connect();
  limits.maxResponseBytes = 10 * MB;
  await pass(POLL_MS);
  const response = respond(client, 50 * MB);
  await pass(SHORTAGE_PERIOD_MS - POLL_MS);
  expect(response.isGranted).toBe(false);
  limits.maxResponseBytes = 100 * MB;
  await pass(POLL_MS);
  expect(response.isGranted).toBe(true);
});

test("once the limit has stayed low, a response fails at once, and its error names the cause", async () => {
  const limits = { ...LIMITS };
  const { connect, pass } = testMemory(limits);
  const client = connect();
  Object.assign(limits, { maxResponseBytes: 10 * MB, isResponseLimitReduced: true });
  await pass(POLL_MS);
  const waiting = client
    .call()
    .reserveResponse(50 * MB)
    .catch(({ detail }) => detail);
  await pass(2 * SHORTAGE_PERIOD_MS);
  const later = client
    .call()
    .reserveResponse(50 * MB)
    .catch(({ detail }) => detail);
  for (const detail of await Promise.all([waiting, later]))
    expect(detail).toMatch(/^\(50000000 vs\. 10000000\).*key index and open connections leave only/);
});

test("one large JSON response raises its method's reservation only for a while, and not threefold for gRPC", () => {
  const client = testMemory(LIMITS).connect();
  const method = { service: "etcdserverpb.Auth", name: "UserList" };
  const reservedBytes = (copies, responseBytes) => {
    const call = client.call(copies);
    void call.reserveForEncoding(method);
    const { bytes } = call.response;
    call.onEncoded(method, responseBytes);
    call.close();
    return bytes;
  };
  expect([reservedBytes(2, MB), reservedBytes(2, MB), reservedBytes(1, 100)]).toEqual([0, 3 * MB, MB]);
  expect(Array.from({ length: 11 }, () => reservedBytes(1, 100)).at(-1)).toBe(0);
});
