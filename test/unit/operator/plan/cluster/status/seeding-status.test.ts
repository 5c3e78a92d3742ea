import { expect, test } from "vitest";
import { seedingStatus } from "#/operator/plan/cluster/status/seeding-status.ts";
import {
  claim,
  NOW_MS,
  observed,
  permitted,
  pod,
  replacing,
  rows,
  snapshot,
  unreachable,
  voter,
  waiting,
} from "#/test/unit/operator/plan/observed.ts";

const STOPPED = {
  members: undefined,
  pods: [],
  recorded: {},
  statefulSet: { replicas: 0 },
  seedRestore: { job: { kind: "Missing" } },
};
const statusOf = (replacement, overrides, reason = "RestoringVolume") =>
  seedingStatus(observed(3, { ...STOPPED, ...replacing(replacement), ...overrides }), { reason, message: "node n" });
const ago = (minutes) => new Date(NOW_MS - minutes * 60_000).toISOString();

test.each([
  ["the store fails the volume that it would overwrite", "Failed", {}, "ReplacedDataNotSaved"],
  ["that volume is unreadable", "Unreadable", {}, undefined],
  ["the store fails once the seed has a volume", "Failed", { ordinal: 1 }, undefined],
  ["the store fails, and there is no way back", "Failed", { wayBack: undefined }, undefined],
])("the failure of a restore if %s", (_, state, fields, reason) => {
  const snapshots = [snapshot(0, { state })];
  expect(statusOf({ ordinal: undefined, snapshots, ...fields }).failure?.reason).toBe(reason);
});

test.each([
  [4, undefined],
  [5, { reason: "NodeUnavailable", message: "node n" }],
])("a stopped cluster waits five minutes for a node: %i", (minutes, failure) => {
  expect(statusOf({ request: { startedAt: ago(minutes) } }, {}, "RestoreBlocked").failure).toEqual(failure);
});

const RESTORED = { claims: [claim(0, { isRestored: true })] };
const REFUSING = pod(0, { process: { kind: "Starting", refusesToStart: true } });
const committed = (quorumLostAt) => ({ recorded: { clusterId: "c1", quorumLostAt }, seedRestore: undefined });

test.each([
  ["has a new claim", { ...committed(), claims: [claim(0)] }, "Lost"],
  ["has lost its data", { ...committed(), pods: [waiting(0, "Lost")] }, "Lost"],
  ["refuses to start before its ID is known", { ...permitted({ started: true }), pods: [REFUSING] }, "Lost"],
  ["needs its permit again", { ...permitted({ started: true }), pods: [waiting(0, "Granted")] }, "Permit"],
  ["has been silent for four minutes", { ...committed(ago(4)), pods: [unreachable(0)] }, "Serve"],
  ["has been silent for five minutes", { ...committed(ago(5)), pods: [unreachable(0)] }, "Lost"],
  ["serves again", { ...committed(ago(5)), pods: [pod(0)], members: [voter(0)] }, "Retire"],
])("from every phase, the record of a seed that %s reaches the same one", (_, overrides, expected) => {
  for (const phase of ["Stop", "Preserve", "Prepare", "Permit", "Serve", "Retire", "Lost", "RollBack"]) {
    const record = statusOf({ phase, wayBack: undefined }, { ...RESTORED, ...overrides });
    expect([record.phase, record.failure?.reason], phase).toEqual([
      expected,
      expected === "Lost" ? "SeedLost" : undefined,
    ]);
  }
});

test("each row gets the verdict of its snapshot, and keeps it once the volume is gone", () => {
  const volumes = rows("SavedWhole", "SavedWhole", "Unknown", "Unknown", "SavedWhole");
  const snapshots = [snapshot(2), snapshot(3, { state: "Partial" })];
  const claims = [0, 2, 3, 4].map((ordinal) => claim(ordinal));
  const verdicts = statusOf({ volumes, snapshots }, { claims }).volumes.map(({ verdict }) => verdict);
  expect(verdicts).toEqual(["SavedWhole", "SavedWhole", "SavedWhole", "SavedPartly", "Unknown"]);
});

test("an empty volume loses its row when a new member joins it", () => {
  const serving = { ...committed(), pods: [pod(0), pod(1)], members: [voter(0), voter(1)] };
  const { volumes } = statusOf({ volumes: rows("Empty", "Empty", "Empty") }, serving);
  expect(volumes.map(({ ordinal }) => ordinal)).toEqual([0, 2]);
});

test("a permit stays on record if the spec asks for an adoption afterwards", () => {
  const overrides = { ...permitted({ podUid: "p0" }), cluster: { adopt: "old" } };
  expect(seedingStatus(observed(1, overrides), {})).toBe(overrides.seeding);
});
