import { setImmediate as nextIteration } from "node:timers/promises";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SMALL_BYTES } from "../../../server/memory/client-limits.ts";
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
    fc.asyncProperty(fc.array(call, { maxLength: 20 }), fc.integer({ min: 1, max: 10 * MB }), async (calls, bytes) => {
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
