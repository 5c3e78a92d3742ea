import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { summarizeActivity } from "#/server/cli/top/activity-summary.ts";
import { activityText } from "#/server/cli/top/activity-text.ts";
import { ReportResponseSchema } from "#/server/lib/proto/gen/kvorum_activity_pb.js";

const ALICE = { user: "alice", address: "::ffff:10.0.0.7" };
const EVENTS = { operation: "write", key: Buffer.from("/registry/events/"), count: 6000, threadSeconds: 20 };

/** Three healthy members over 60 s, with the changes of each. `trips` has the round trips to the members in milliseconds. */
function summarize(changes, { learner = -1, others = [] } = {}) {
  const reports = [0, 1, 2].map((index) => {
    const { trips = [1, 1, 1], ...change } = changes[index] ?? {};
    const members = [0, 1, 2].map((peer) => ({
      id: BigInt(peer + 1),
      name: `m${peer}`,
      isLearner: peer === learner,
      roundTripSeconds: peer === index ? undefined : trips[peer] / 1000,
    }));
    const healthy = {
      seconds: 60,
      calls: 600,
      waits: { disk: 1 },
      busySeconds: 6,
      cpuWaitSeconds: 1,
      walSeconds: 0.002,
      walAppends: 300,
    };
    const identity = { name: `m${index}`, memberId: BigInt(index + 1), leader: 1n, members };
    return { report: create(ReportResponseSchema, { ...identity, ...healthy, ...change }) };
  });
  return summarizeActivity([...reports, ...others], 5);
}

const flood = {
  busySeconds: 50,
  clients: [{ caller: ALICE, threadSeconds: 20 }],
  work: [{ caller: ALICE, ...EVENTS }],
};
const crowd = ["1", "2", "3", "4"].map((address) => ({ caller: { address }, threadSeconds: 5 }));

test.each([
  [{}, []],
  [{ 1: { walSeconds: 0.08 } }, ["m1 has a slow disk, on which a write to the WAL takes 80 ms"]],
  [{ 1: { walSeconds: 0.04, walAppends: 3 } }, []],
  [{ 1: { walSeconds: 0.028, waits: { eventLoop: 9 } } }, []],
  [{ 1: { walSeconds: 4, walAppends: 0 } }, ["m1 has a slow disk, on which a write to the WAL takes 4,000 ms"]],
  [
    { 0: { trips: [0, 1, 50] }, 1: { trips: [1, 0, 60] } },
    ["the network to m2 is slow, with round trips of up to 60 ms"],
  ],
  [{ 0: { trips: [0, 1, 50] } }, ["the network between m0 and m2 is slow, with round trips of up to 50 ms"]],
  [
    { 0: { trips: [0, 70, 1] }, 1: { cpuWaitSeconds: 30, throttledSeconds: 40, walSeconds: 0.05 } },
    ["m1 is stopped by its CPU limit for 50% of the time"],
  ],
  [{ 1: { cpuWaitSeconds: 15 } }, []],
  [
    { 1: { cpuWaitSeconds: 15, waits: { eventLoop: 12 } } },
    ["m1 waits for a CPU for 25% of the time, because its machine is busy"],
  ],
  [
    { 2: flood, 0: { busySeconds: 55 } },
    ["alice at 10.0.0.7 writes keys under /registry/events/ (100/s, 0 B/s), and keeps m2 83% busy"],
  ],
  [
    { 2: { ...flood, keys: [{ ...EVENTS, key: Buffer.from("/registry/events/x") }] } },
    ["alice at 10.0.0.7 writes the key /registry/events/x (100/s, 0 B/s), and keeps m2 83% busy"],
  ],
  [
    { 2: { ...flood, busySeconds: 24 } },
    ["alice at 10.0.0.7 writes keys under /registry/events/ (100/s, 0 B/s), and keeps m2 40% busy"],
  ],
  [{ 2: { busySeconds: 24, clients: flood.clients, work: [{ caller: ALICE, ...EVENTS, threadSeconds: 8 }] } }, []],
  [
    { 2: { busySeconds: 50, clients: crowd, prefixes: [EVENTS] } },
    ["a crowd of clients writes keys under /registry/events/ (100/s, 0 B/s), and keeps m2 83% busy"],
  ],
  [
    { 0: { clients: [{ caller: ALICE, unreadSeconds: 12 }] } },
    ["alice at 10.0.0.7 has left responses from m0 unread for 12 s"],
  ],
  [
    { 0: { waits: { rateLimit: 120 }, clients: [...crowd, { caller: ALICE, rateLimitSeconds: 120 }] } },
    ["on average 2 calls on m0 wait for a rate limit, and alice at 10.0.0.7 waits the most"],
  ],
  [
    { 0: { waits: { memory: 120 }, clients: [...crowd, { caller: ALICE, sentBytes: 1e9 }] } },
    ["on average 2 calls on m0 wait for its memory budget, and alice at 10.0.0.7 moves the most bytes"],
  ],
  [{ 0: { waits: { store: 30, disk: 1 } } }, ["a call on m0 waits 50 ms on average for reads from its store"]],
  [{ 0: { calls: 2, waits: { peers: 1 } } }, []],
  [{ 0: { leader: 0n }, 1: { leader: 0n } }, ["m0 and m1 have no leader"]],
])("case %# has the findings that a person would give", (changes, texts) => {
  expect(summarize(changes).findings.map(({ text }) => text)).toEqual(texts);
});

const far = (standby) => ({ 0: { trips: [0, 1, 80] }, 2: { trips: [80, 80, 0], ...standby } });

test("a distant standby is a cause only while its calls wait", () => {
  expect(summarize(far({ calls: 0 }), { learner: 2 }).findings).toEqual([]);
  expect(summarize(far({ waits: { peers: 48 } }), { learner: 2 }).findings).toMatchObject([
    { cause: "link", members: ["m2"] },
  ]);
});

test("a client's rates add up over the members, and a member that two endpoints lead to counts once", () => {
  const member = { clients: [{ caller: ALICE, calls: 600, watches: 2, threadSeconds: 3 }] };
  const again = {
    report: create(ReportResponseSchema, { name: "m1", memberId: 2n, leader: 1n, seconds: 60, ...member }),
  };
  expect(summarize({ 0: member, 1: member }, { others: [again] }).clients).toMatchObject([
    { user: "alice", address: "10.0.0.7", callsPerSecond: 20, watches: 4, threadShare: 0.05 },
  ]);
});

test("no control character of a key, a user or a member reaches the terminal", () => {
  const evil = "\u001B[2J\r\n\u202E";
  const [caller, key] = [{ user: evil, address: "10.0.0.7" }, Buffer.from(`/${evil}/`)];
  const load = [{ ...EVENTS, caller, key }];
  const rankings = { work: load, prefixes: load, keys: load, largest: load, slowest: [{ caller, key }] };
  const changes = { 0: { name: evil, busySeconds: 50, clients: [{ caller, threadSeconds: 20 }], ...rankings } };
  const summary = summarize(changes, { others: [{ source: evil, failure: evil, kind: "silent" }] });
  const escaped = String.raw`\x1b[2J\x0d\x0a\xe2\x80\xae`;
  expect(activityText(summary)).toContain(`${escaped} at 10.0.0.7 writes the key /${escaped}/`);
  expect(activityText(summary).replaceAll("\n", "") + JSON.stringify(summary)).not.toMatch(/\p{C}|\\u001b/u);
});

test("one long binary key does not widen a table, and the data keeps it whole", () => {
  const key = Buffer.alloc(200, 0xff);
  const load = [{ ...EVENTS, key }, EVENTS];
  const summary = summarize({
    0: { prefixes: load, keys: load, largest: load, slowest: [{ caller: ALICE, key, waits: { disk: 1 } }] },
  });
  const lines = activityText(summary).split("\n");
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThan(200);
  expect(summary.largest[0].key).toBe(String.raw`\xff`.repeat(200));
});
