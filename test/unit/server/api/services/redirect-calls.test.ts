import { describe, expect, test } from "vitest";
import { redirectCalls } from "#/server/api/services/redirect/redirect-calls.ts";
import { requireLeader } from "#/server/api/services/require-leader.ts";
import { Impairment } from "#/server/member/tasks/impairment.ts";
import { TestLeadership } from "#/test/support/members/test-leadership.ts";
import { statusOf } from "#/server/lib/rpc/fault-status.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const GO = { "client-api-version": "3.7" };
const OURS = { "kvorum-redirect": "true" };
const NOT_SUBMITTED = "there is no connection available";
const IMPAIRED = "kvorum: this member is impaired, so try another one: it hears from no leader";
const WATCH = "etcdserverpb.Watch/Watch";
const KEEP_ALIVE = "etcdserverpb.Lease/LeaseKeepAlive";

const connect = () => ({
  isDrained: false,
  drain() {
    this.isDrained = true;
  },
});

function setUp(members = 3) {
  const clock = new ManualClock();
  const [impairment, leadership] = [new Impairment(clock, silentLogger), new TestLeadership()];
  leadership.update(1n, false, clock.nowMs);
  const config = { tickMs: 100, electionTicks: 10, redirectsClients: true };
  const node = {
    clock,
    impairment,
    leadership,
    config,
    machine: { membership: { members: { length: members } } },
    logins: { isPending: (token) => token === "new" },
  };
  const wrappedMethods = new Map();
  /** Starts a call. Its `outcome` is "open", "OK" or the error's message. */
  const start = (name: string, kind: string, metadata: object, request: object = {}, origin = connect()) => {
    const [service, method] = name.split("/");
    const handle =
      kind === "unary"
        ? () => "OK"
        : (stream) =>
            new Promise(() => {
              if (request.prepare) stream.beforeMove(request.prepare);
              if (request.isAnswered) stream.send({});
            });
    const bound = { kind, service, name: method, path: `/${name}`, handle };
    // The calls of one request share their member's wrappers.
    if (!wrappedMethods.has(request)) wrappedMethods.set(request, requireLeader(node, redirectCalls(node, [bound])));
    const [wrapped] = wrappedMethods.get(request);
    const context = { metadata: (key) => metadata[key], origin, requests: [], send: () => true };
    const call = { outcome: "open", origin };
    (async () => (kind === "unary" ? wrapped.handle(request, context) : wrapped.handle(context)))().then(
      () => (call.outcome = "OK"),
      (error) => (call.outcome = statusOf(error)!.message),
    );
    return call;
  };
  const advance = async (ms: number) => {
    clock.advance(ms);
    await new Promise(setImmediate);
  };
  return { node, clock, impairment, leadership, start, advance };
}

describe("an impaired member", () => {
  test.each([
    ["etcdserverpb.KV/Put", {}, GO, NOT_SUBMITTED],
    [
      "etcdserverpb.KV/Txn",
      { compare: [], success: [], failure: [{ request: { case: "requestRange", value: {} } }] },
      GO,
      NOT_SUBMITTED,
    ],
    ["etcdserverpb.Auth/Authenticate", {}, GO, NOT_SUBMITTED],
    ["etcdserverpb.KV/Range", {}, GO, IMPAIRED],
    ["etcdserverpb.KV/Put", {}, OURS, IMPAIRED],
    ["etcdserverpb.KV/Put", {}, {}, "OK"],
    ["etcdserverpb.KV/Range", { serializable: true }, GO, "OK"],
    ["etcdserverpb.KV/Range", { serializable: true }, { ...GO, token: "old" }, "OK"],
    ["etcdserverpb.KV/Range", { serializable: true }, { ...GO, token: "new" }, IMPAIRED],
    ["etcdserverpb.Cluster/MemberList", {}, GO, "OK"],
    ["etcdserverpb.Cluster/MemberAdd", {}, GO, "OK"],
    ["etcdserverpb.Maintenance/Status", {}, GO, "OK"],
    ["v3lockpb.Lock/Lock", {}, GO, "OK"],
  ])("responds to %s %j with metadata %j: %s", async (name, request, metadata, expected) => {
    const { impairment, start, advance } = setUp();
    impairment.update("no-leader", 500);
    const call = start(name, "unary", metadata, request);
    await advance(69);
    expect(call.outcome).toBe(expected === "OK" ? "OK" : "open");
    await advance(1);
    expect([call.outcome, call.origin.isDrained]).toEqual([expected, expected !== "OK"]);
  });

  test("serves a held call if it recovers in time", async () => {
    const { impairment, start, advance } = setUp();
    impairment.update("no-leader", 500);
    const call = start("etcdserverpb.KV/Put", "unary", GO);
    impairment.update(undefined, 0);
    await advance(70);
    expect(call.outcome).toBe("OK");
  });

  test("keeps a connection that arrives late in a long impairment", async () => {
    const { impairment, start, advance } = setUp();
    impairment.update("no-leader", 20_000);
    const call = start("etcdserverpb.KV/Put", "unary", GO);
    await advance(70);
    expect([call.outcome, call.origin.isDrained]).toEqual([NOT_SUBMITTED, false]);
  });

  test.each([
    ["no-leader", WATCH, GO, true],
    ["no-leader", WATCH, OURS, true],
    ["no-leader", WATCH, {}, false],
    ["wal-stalled", WATCH, GO, true],
    ["no-quorum", KEEP_ALIVE, GO, true],
    ["wal-stalled", KEEP_ALIVE, GO, false],
    ["wal-stalled", KEEP_ALIVE, { ...GO, token: "new" }, true],
    ["no-leader", "etcdserverpb.Maintenance/Snapshot", GO, false],
    ["wal-stalled", "etcdserverpb.Maintenance/Snapshot", GO, true],
    ["wal-stalled", "etcdserverpb.Maintenance/Snapshot", {}, false],
  ])("with the cause %s ends %s with metadata %j: %s", async (cause, name, metadata, isEnded) => {
    const { impairment, start, advance } = setUp();
    const call = start(name, "bidi_streaming", metadata);
    impairment.update(cause, 500, false);
    await advance(1500);
    expect(call.outcome).toBe("open");
    impairment.update(cause, 2000, true);
    await advance(0);
    expect(call.outcome).toMatch(isEnded ? "is impaired" : "open");
    expect(call.origin.isDrained).toBe(isEnded);
  });

  test("lets a snapshot finish that has begun to arrive", async () => {
    const { impairment, start, advance } = setUp();
    const call = start("etcdserverpb.Maintenance/Snapshot", "server_streaming", GO, { isAnswered: true });
    impairment.update("wal-stalled", 2000, true);
    await advance(1000);
    expect(call.outcome).toBe("open");
  });

  test("keeps a watch until its places are sent, but only briefly if the member stops", async () => {
    const { impairment, start, advance } = setUp();
    const call = start(WATCH, "bidi_streaming", GO, { prepare: () => new Promise(() => undefined) });
    impairment.update("store-stalled", 5000, true);
    await advance(60_000);
    expect(call.outcome).toBe("open");
    impairment.endStreams();
    await advance(70);
    expect(call.outcome).toBe("etcdserver: server stopped");
  });

  test("serves a new watch briefly, so that it can read history", async () => {
    const { impairment, start, advance } = setUp();
    impairment.update("no-leader", 2000, true);
    const call = start(WATCH, "bidi_streaming", GO);
    await advance(249);
    expect(call.outcome).toBe("open");
    await advance(1);
    expect(call.outcome).toBe(IMPAIRED);
  });
});

test("a stopping member ends the endless streams of every client, and lets a snapshot finish", async () => {
  const { impairment, start, advance } = setUp();
  const calls = [WATCH, KEEP_ALIVE, "etcdserverpb.Maintenance/Snapshot"].map((name) =>
    start(name, "bidi_streaming", {}),
  );
  impairment.endStreams();
  await advance(0);
  expect(calls.map(({ outcome }) => outcome)).toEqual([
    "etcdserver: server stopped",
    "etcdserver: server stopped",
    "open",
  ]);
});

test.each([
  { members: 3, lingerMs: 3000 },
  { members: 1, lingerMs: 250 },
])(
  "a stopping member of $members serves a stream that asks for it $lingerMs ms longer",
  async ({ members, lingerMs }) => {
    const { impairment, start, advance } = setUp(members);
    const call = start(WATCH, "bidi_streaming", { "kvorum-linger": "true" });
    impairment.endStreams();
    await advance(lingerMs - 1);
    expect(call.outcome).toBe("open");
    await advance(1);
    expect(call.outcome).toBe("etcdserver: server stopped");
  },
);

test("during an election, only a stream that may have been sent here and its login are accepted although they require a leader", async () => {
  const { clock, leadership, start, advance } = setUp();
  leadership.update(0n, false, clock.nowMs);
  const hasleader = "true";
  const stream = start(WATCH, "bidi_streaming", { ...GO, hasleader });
  const refused = [
    start(WATCH, "bidi_streaming", { hasleader }),
    start("etcdserverpb.KV/Put", "unary", { ...GO, hasleader }),
  ];
  const login = start("etcdserverpb.Auth/Authenticate", "unary", { ...GO, hasleader });
  await advance(2999);
  expect([stream.outcome, login.outcome]).toEqual(["open", "OK"]);
  await advance(1);
  refused.push(stream, start(WATCH, "bidi_streaming", { ...GO, hasleader }));
  await advance(0);
  expect(new Set(refused.map(({ outcome }) => outcome))).toEqual(new Set(["etcdserver: no leader"]));
});

describe("a learner", () => {
  test.each([
    ["etcdserverpb.KV/Put", "unary", GO, {}, true],
    ["etcdserverpb.KV/Put", "unary", {}, {}, false],
    ["etcdserverpb.KV/Range", "unary", GO, { serializable: true }, false],
    [WATCH, "bidi", GO, {}, true],
    ["etcdserverpb.Maintenance/Snapshot", "server", GO, {}, false],
  ])("that gets %s (%s, %j, %j) drains its connection: %s", (name, kind, metadata, request, isDrained) => {
    const { node, start } = setUp();
    node.isLearner = true;
    expect(start(name, kind, metadata, request).origin.isDrained).toBe(isDrained);
  });

  test("drains at most one connection in 50 ms", () => {
    const { node, clock, start } = setUp();
    node.isLearner = true;
    const request = {};
    const drainsAfter = (ms: number): boolean => {
      clock.advance(ms);
      return start("etcdserverpb.KV/Put", "unary", GO, request).origin.isDrained;
    };
    expect([0, 49, 1].map(drainsAfter)).toEqual([true, false, true]);
  });
});
