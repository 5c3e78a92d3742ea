import { setImmediate as nextIteration } from "node:timers/promises";
import { beforeEach, expect, test } from "vitest";
import { MIN_PROGRESS_BYTES, POLL_MS, SMALL_BYTES, TINY_BYTES } from "#/server/lib/memory/client-limits.ts";
import { MB, testMemory } from "./test-memory.ts";

let world;

beforeEach(() => {
  world = testMemory({ requestBytes: 16 * MB, maxInputBytes: 64 * MB });
});

class Request {
  received = 0;
  isIncomplete = true;

  constructor(call, bytes) {
    this.call = call;
    this.state = call.beginUpload(bytes, this) ? "admitted" : "waiting";
  }

  receivedBytes() {
    return this.received;
  }

  onAdmitted() {
    if (this.state === "waiting") this.state = "admitted";
  }

  refuse() {
    this.state = "refused";
    this.call.close();
  }
}

function connect(host) {
  const account = world.connect(host);
  const request = (bytes = MB) => new Request(account.call(), bytes);
  return { account, request, flood: (count, bytes = MB) => Array.from({ length: count }, () => request(bytes)) };
}

const count = (requests, wanted = "admitted") => requests.filter(({ state }) => state === wanted).length;

/** Lets time pass, while each admitted request receives these bytes per poll. */
const receive = (requests, bytes, ms) =>
  world.pass(ms, () => {
    for (const request of requests) if (request.state === "admitted") request.received += bytes;
  });

test("a connection's large requests are admitted in order, each when an earlier one has finished", async () => {
  const requests = connect("a").flood(13);
  expect(count(requests)).toBe(9);
  for (const index of [3, 9]) requests[index].call.close();
  await nextIteration();
  expect(requests.slice(9).map(({ state }) => state)).toEqual(["waiting", "admitted", "waiting", "waiting"]);
});

test("a request that exceeds the whole share is admitted, and does not block another connection", () => {
  expect([connect("a").request(1e12).state, connect("a").request().state]).toEqual(["admitted", "admitted"]);
});

test("a small request overtakes the large ones of its connection, and a tiny one never waits", () => {
  const { flood, request } = connect("a");
  flood(20);
  expect([request(SMALL_BYTES).state, request(SMALL_BYTES + 1).state]).toEqual(["admitted", "waiting"]);
  flood(500, 50_000);
  expect([request(TINY_BYTES).state, request(TINY_BYTES + 1).state]).toEqual(["admitted", "waiting"]);
});

test("only a connection with a waiting request is held back, and the share is busy until it is a quarter full", () => {
  const [{ uploads }, busy, idle] = [world.memory, connect("a"), connect("a")];
  const requests = busy.flood(9);
  expect(uploads.holdsBack(busy.account)).toBe(false);
  requests.push(busy.request());
  expect([busy, idle].map(({ account }) => uploads.holdsBack(account))).toEqual([true, false]);
  for (const { call } of requests.splice(4)) call.close();
  expect(uploads.isBusy).toBe(true);
  requests[0].call.close();
  expect(uploads.isBusy).toBe(false);
});

test.each([
  [MIN_PROGRESS_BYTES - 1, 0],
  [MIN_PROGRESS_BYTES, MB],
])("after 5 s in which a request receives %i bytes, it counts as %i", async (bytes, counted) => {
  const { account, request } = connect("a");
  const slow = request();
  await world.pass(5000 - POLL_MS);
  slow.received += bytes;
  await world.pass(POLL_MS);
  expect([account.requests.bytes, account.inputBytes, account.isClosed]).toEqual([0, counted, false]);
});

test.each([
  [49_999, 0, "admitted"],
  [50_000, 0, "waiting"],
  [49_999, 16 * MB, "waiting"],
])(
  "beside requests that receive %i bytes per poll, and %i of input, another one is %s",
  async (bytes, input, state) => {
    const slow = Array.from({ length: 17 }, (_, host) => connect(String(host)).request());
    const { account, request } = connect("a");
    account.charge(input);
    const other = request(100_000);
    await receive(slow, bytes, 1000 - POLL_MS);
    expect(other.state).toBe("waiting");
    await receive(slow, bytes, POLL_MS);
    expect(other.state).toBe(state);
  },
);

test("a slow connection gets a bounded number of requests, and leaves room for its neighbor", async () => {
  const slow = connect("a");
  const requests = slow.flood(100);
  await receive(requests, MIN_PROGRESS_BYTES, 20_000);
  expect([count(requests), world.memory.uploads.holdsBack(slow.account)]).toEqual([16 + 9, true]);
  expect(connect("a").request().state).toBe("admitted");
});

test("if a connection answers pings while its admitted requests receive nothing, the others are admitted or refused", async () => {
  world = testMemory({ requestBytes: 16 * MB, maxInputBytes: 32 * MB });
  const { flood, account } = connect("a");
  account.ping = () => true;
  const requests = flood(70);
  const counts = () => [count(requests), count(requests, "refused")];
  await receive(requests, 0, 2 * POLL_MS);
  expect(counts()).toEqual([9, 0]);
  await receive(requests, 0, POLL_MS);
  expect(counts()).toEqual([56, 14]);

  for (const { call } of requests.splice(9, 10)) call.close();
  requests.push(...flood(12));
  expect([...counts(), count(requests, "waiting")]).toEqual([56, 14, 2]);

  for (const { call } of requests.splice(0)) call.close();
  requests.push(...flood(70));
  expect(counts()).toEqual([56, 0]);
});

test("a client that pauses keeps its waiting requests, also if its answer to a ping overtakes its data", async () => {
  const { flood, account } = connect("a");
  const answers = [true, ...Array.from({ length: 10 }, () => false), true];
  account.ping = () => answers.shift();
  const requests = flood(70);
  await receive(requests, 0, answers.length * POLL_MS);
  expect([count(requests, "refused"), count(requests, "waiting")]).toEqual([0, 70 - 16 - 9]);
});

test("requests that were admitted to unblock their connection run a few at a time", async () => {
  const { flood, account } = connect("a");
  account.ping = () => true;
  const requests = flood(20);
  await receive(requests, 0, 3 * POLL_MS);
  const running = requests.filter((request) => !request.call.reserveRequest(MB, request));
  expect([count(requests), running.length]).toEqual([20, 9]);
});

test("requests that wait behind running ones keep waiting", async () => {
  const { flood, account } = connect("a");
  account.ping = () => true;
  const requests = flood(70);
  for (const request of requests.slice(0, 9)) expect(request.call.reserveRequest(MB, request)).toBeUndefined();
  await receive(requests, 0, 60_000);
  expect(count(requests, "waiting")).toBe(61);
});

test("behind a neighbor that announces requests and sends none, a newcomer is admitted within a second", async () => {
  for (let index = 0; index < 500; index++) connect("a").request();
  const request = connect("a").request();
  await world.pass(1000);
  expect(request.state).toBe("admitted");
});

test("requests that fill the share can still grow one after another", async () => {
  const requests = connect("a").flood(8);
  let grown = 0;
  await Promise.all(
    requests.map(async (request) => {
      await request.call.reserveRequest(20 * MB, request);
      expect(++grown).toBe(1);
      await nextIteration();
      grown--;
      request.call.close();
    }),
  );
});

test("at the limit, the waiting requests that hold the most are refused, and no connection is closed", () => {
  const client = connect("a");
  const requests = client.flood(73);
  for (const { call } of requests.slice(0, 64)) call.charge(MB);
  expect(count(requests, "refused")).toBe(0);
  requests[64].call.charge(1);
  const refused = requests.flatMap(({ state }, index) => (state === "refused" ? [index] : []));
  expect([refused, client.account.isClosed]).toEqual([[55, 56, 57, 58, 59, 60, 61, 62, 63], false]);
});

test("one connection with large requests gets wide windows for each 8 MiB of the limit on input, each once", () => {
  const grant = (client, bytes = SMALL_BYTES + 1) => {
    const { call } = client.request(bytes);
    const isGranted = world.memory.uploads.grantWideWindows(client.account);
    call.close();
    return isGranted;
  };
  const [first, last] = [connect("a"), connect("b")];
  expect([grant(first, SMALL_BYTES), grant(first), grant(first)]).toEqual([false, true, false]);
  expect(Array.from({ length: 10 }, () => grant(connect("c"))).filter(Boolean)).toHaveLength(7);
  expect(grant(last)).toBe(false);
  world.memory.close(first.account);
  expect([grant(first), grant(last)]).toEqual([false, true]);
});
