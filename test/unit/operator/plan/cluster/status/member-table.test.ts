import { expect, test } from "vitest";
import { memberTable, withPreviousStats } from "#/operator/plan/cluster/status/member-table.ts";
import { timestamp } from "#/operator/types/condition.ts";
import { text } from "#/operator/types/schema/status-fields.ts";
import {
  claim,
  learnerAt,
  NOW_MS,
  observed,
  pod,
  running,
  unreachable,
  voter,
  waiting,
} from "#/test/unit/operator/plan/observed.ts";

const [EARLIER, NOW] = ["2026-01-01T00:00:00Z", timestamp(NOW_MS)];
const STATS = { dbSizeBytes: 1, dbSizeInUseBytes: 2, volumeFreeBytes: 3, revision: 4, raftIndex: 5 };
const PREVIOUS = { name: "x-0", id: "old", phase: "Running", healthy: true, lastTransitionTime: EARLIER, ...STATS };
const rowOf = (overrides, previous?) => memberTable(observed(1, overrides), previous && [previous])[0];

test("the row of a healthy member has its report, and the time at which it began to run", () => {
  const process = running(0, { dataFormat: 2, space: { volumeFreeBytes: 10 } });
  expect(rowOf({ pods: [pod(0, { process, node: { name: "n" } })] }, PREVIOUS)).toStrictEqual({
    name: "x-0",
    id: "m0",
    role: "Leader",
    phase: "Running",
    healthy: true,
    version: "0.2.0",
    dataFormat: 2,
    dbSizeBytes: 4096,
    dbSizeInUseBytes: 4096,
    volumeFreeBytes: 10,
    revision: 7,
    raftTerm: 2,
    raftIndex: 10,
    node: "n",
    lastTransitionTime: EARLIER,
  });
});

test("without a quorum, a member that has lost its pod keeps what a recovery needs", () => {
  const claims = [claim(0, { node: { name: "n", state: "Gone" } })];
  const first = rowOf({ members: undefined, pods: [], claims }, PREVIOUS);
  expect(first).toStrictEqual({
    name: "x-0",
    id: "old",
    phase: "Missing",
    reason: "NodeGone",
    healthy: false,
    lastContactTime: NOW,
    revision: 4,
    node: "n",
    goneNode: { name: "n", since: NOW },
    message: expect.stringContaining("no longer exists"),
    lastTransitionTime: NOW,
  });
  const later = { members: undefined, pods: [], claims, nowMs: NOW_MS + 60_000 };
  expect(rowOf({ ...later, recorded: { clusterId: "c1", members: [first] } }, first)).toEqual(first);
});

test.each([
  ["is silent", unreachable(0), { phase: "Unreachable", healthUnknown: undefined, revision: undefined }],
  [
    "is ready, but out of reach",
    pod(0, { ready: true, process: { kind: "Starting" } }),
    { phase: "Unreachable", healthUnknown: true },
  ],
  ["is starting", pod(0, { process: { kind: "Starting" } }), { phase: "Waiting" }],
  [
    "is impaired",
    pod(0, { process: running(0, { healthy: false, impairment: "NoLeader" }) }),
    { impairment: "NoLeader" },
  ],
])("the row of a member that %s", (_, only, fields) => {
  const row = rowOf({ pods: [only] }, PREVIOUS);
  expect(Object.fromEntries(Object.keys(fields).map((name) => [name, row[name]]))).toEqual(fields);
});

test.each([true, false])("a member that requires a login reports its own health (%s) and ID", (healthy) => {
  const pods = [pod(0, { process: { kind: "LoginRequired", memberId: "m0", healthy } })];
  expect(rowOf({ members: undefined, pods })).toMatchObject({ id: "m0", phase: "Running", healthy });
});

test("a learner takes the row of the voter that it replaces", () => {
  expect(rowOf({ members: [voter(0), learnerAt(0, "m9")] })).toMatchObject({ id: "m9", role: "Learner" });
});

const COPY = { pods: [waiting(1, "Foreign"), pod(0)], claims: [claim(0), claim(1, { isKept: true })] };

test.each([
  ["a kept copy has none beside a quorum", { ...COPY, members: [voter(0), { id: "e" }] }, ["x-0"]],
  ["a kept copy has one without a quorum", { ...COPY, members: undefined }, ["x-0", "x-1"]],
  ["a missing pod has one if it has a member", { pods: [], members: [voter(1)] }, ["x-1"]],
  ["a missing pod has none before the bootstrap", { pods: [], members: undefined, recorded: {} }, []],
])("rows: %s", (_, overrides, names) => {
  expect(memberTable(observed(2, overrides)).map(({ name }) => name)).toEqual(names);
});

test.each([
  ["Running", "Running", STATS],
  ["Waiting", "Running", {}],
  ["Running", "Unreachable", {}],
])("the last statistics stay only while a member keeps running: from %s to %s", (before, phase, kept) => {
  const row = { name: "x-0", phase, revision: 9 };
  const previous = [
    { name: "x-1", phase: "Running" },
    { ...PREVIOUS, phase: before },
  ];
  expect(withPreviousStats([row], previous)).toStrictEqual([{ ...row, ...kept }]);
});

test("a statistic that a member reports for the first time is shown at once", () => {
  expect(withPreviousStats([PREVIOUS], [{ name: "x-0", phase: "Running" }])).toEqual([PREVIOUS]);
});

test("a member's long message is cut to fit the status", () => {
  const { message } = rowOf({ pods: [unreachable(0, {}, "x".repeat(5000))] });
  expect(message.length).toBeLessThanOrEqual(text("").maxLength);
});
