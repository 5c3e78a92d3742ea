import { describe, expect, test } from "vitest";
import { ASSERTIONS, type AssertionName, type Evidence } from "#/test/bench/faults/mild/assertions.ts";
import { WAITS, type Observation, type Wait } from "#/test/bench/faults/mild/observations.ts";

const SHORT_ROUND = { startMs: 1000, endMs: 4000, outageMs: 900 };
const LONG_ROUND = { startMs: 4000, endMs: 8000, outageMs: 1010 };
const APPLICATIONS = [0, 1];
const NO_LEADER = "etcdserver: no leader";
const FIRST_STREAM_ENDS = [
  leaderStreamEnd(0, "Watch", NO_LEADER),
  leaderStreamEnd(0, "LeaseKeepAlive", NO_LEADER),
  leaderStreamEnd(1, "Watch", NO_LEADER),
];

/** What the clients observe if nothing goes wrong. */
const CORRECT: readonly Observation[] = [
  { kind: "granted", lease: 0, sentMs: 0, ttlSeconds: 3, atMs: 10 },
  { kind: "attached", lease: 0, atMs: 20 },
  { kind: "put", number: 0, startMs: 0, atMs: 30, revision: 2 },
  { kind: "renewed", lease: 0, sentMs: 2000, ttlSeconds: 3, atMs: 2900 },
  { kind: "deleted", lease: 0, atMs: 5000 },
  streamEnd("Watch", 5000),
  { kind: "empty-response", application: 0, atMs: 5000 },
  ...FIRST_STREAM_ENDS,
  leaderStreamEnd(1, "LeaseKeepAlive", NO_LEADER),
  ...APPLICATIONS.map((application) => ({ kind: "releasing" as const, application, atMs: 8000 })),
  ...APPLICATIONS.flatMap((application) =>
    WAITS.map((wait) => ({ kind: "wait-ended" as const, application, wait, atMs: 8100 })),
  ),
];

function streamEnd(method: string, atMs: number): Observation {
  return { kind: "stream-ended", application: 0, method, error: "impaired", atMs };
}

function leaderStreamEnd(member: number, method: string, error: string): Observation {
  return { kind: "leader-stream-ended", member, method, error, atMs: 6000 };
}

function adding(...added: readonly Observation[]): Partial<Evidence> {
  return { observations: [...CORRECT, ...added].toSorted((a, b) => a.atMs - b.atMs) };
}

function without(kind: Observation["kind"], ...added: readonly Observation[]): Partial<Evidence> {
  return { observations: [...CORRECT.filter((each) => each.kind !== kind), ...added] };
}

/** Changes how one wait of the second application ends, or lets it never end. */
function ending(wait: Wait, end?: { readonly atMs: number; readonly error?: string }): Partial<Evidence> {
  const others = CORRECT.filter((each) => each.kind !== "wait-ended" || each.wait !== wait || each.application === 0);
  return { observations: end ? [...others, { kind: "wait-ended", application: 1, wait, ...end }] : others };
}

function violations(assertion: AssertionName, changes: Partial<Evidence>): readonly string[] {
  const evidence: Evidence = {
    members: 1,
    observations: CORRECT,
    rounds: [SHORT_ROUND, LONG_ROUND],
    stored: new Map([[0, { modRevision: 2, version: 1 }]]),
    expiredKeepAlives: [],
    hashes: new Map([["m0", "1"]]),
    ...changes,
  };
  return [...ASSERTIONS[assertion].violations(evidence)];
}

describe("the assertions of the mild faults", () => {
  test.each(Object.keys(ASSERTIONS) as AssertionName[])("%s accepts a correct run", (assertion) => {
    expect(violations(assertion, {})).toEqual([]);
  });

  test.each<[AssertionName, string, Partial<Evidence>, string]>([
    ["safety", "a lost put", { stored: new Map() }, "put 0 was acknowledged and is lost"],
    ["safety", "diverged members", { hashes: new Map(Object.entries({ m0: "1", m1: "2" })) }, "m0 1, m1 2"],
    [
      "leases",
      "an early deletion that only one member reports in time",
      adding({ kind: "deleted", lease: 0, atMs: 4990 }),
      "lease 0 was renewed for 3 s 1.00 s into round 1 (a fault of 0.90 s), and its key was gone after 2.99 s",
    ],
    [
      "leases",
      "a renewal after the deletion",
      adding({ kind: "renewed", lease: 0, sentMs: 5100, ttlSeconds: 3, atMs: 5110 }),
      "gone after -0.10 s",
    ],
    [
      "leases",
      "a grant that ends early",
      adding(
        { kind: "granted", lease: 1, sentMs: 0, ttlSeconds: 3, atMs: 5 },
        { kind: "deleted", lease: 1, atMs: 2000 },
      ),
      "lease 1 was granted for 3 s",
    ],
    ["leases", "a key that stays", adding({ kind: "attached", lease: 1, atMs: 20 }), "lease 1 never expired"],
    ["leases", "a run without a renewal", without("renewed"), "no key was renewed"],
    ["watches", "a compacted watch", ending("watch-from-revision", { atMs: 5000, error: "compacted" }), "compacted"],
    ["watches", "a missing event", ending("watch"), "watch never ended"],
    [
      "watches",
      "a closed busy watch",
      adding({ kind: "busy-watch-ended", member: 0, error: "closed", atMs: 1 }),
      "closed",
    ],
    ["locks", "a lock with two owners", ending("lock", { atMs: 7000 }), "before its release"],
    ["elections", "a failed campaign", ending("campaign", { atMs: 8100, error: "compacted" }), "campaign failed"],
    ["elections", "a silent observer", ending("observe"), "observe never ended"],
    ["calls", "a failed get", adding({ kind: "get", number: 1, startMs: 0, atMs: 7000, error: "timeout" }), "timeout"],
    [
      "keepalives",
      "a client that stops",
      adding({ kind: "keepalive-ended", application: 1, atMs: 1 }),
      "KeepAlive ended",
    ],
    ["keepalives", "an unnoticed expiry", { expiredKeepAlives: [1] }, "the lease expired"],
    ["streams", "a moved stream", adding(streamEnd("LeaseKeepAlive", 3999)), "its LeaseKeepAlive stream ended"],
    ["streams", "an empty response", adding({ kind: "empty-response", application: 1, atMs: 1500 }), "empty response"],
    ["streams", "a run without a short fault", { rounds: [LONG_ROUND] }, "no fault was shorter"],
    [
      "moves",
      "a watch that stays",
      without("stream-ended", streamEnd("LeaseKeepAlive", 5000)),
      "no Watch stream ended",
    ],
    [
      "no-leader",
      "another error",
      without("leader-stream-ended", ...FIRST_STREAM_ENDS, leaderStreamEnd(1, "LeaseKeepAlive", "impaired")),
      'the LeaseKeepAlive stream on m1 ended with "impaired"',
    ],
    ["no-leader", "an open stream", without("leader-stream-ended", ...FIRST_STREAM_ENDS), "stayed open"],
  ])("%s finds %s", (assertion, _title, changes, expected) => {
    expect(violations(assertion, changes)).toEqual([expect.stringContaining(expected)]);
  });
});
