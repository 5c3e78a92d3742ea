import { describe, expect, test } from "vitest";
import { plan } from "#/operator/plan/plan.ts";
import { rows, claim, observed, pod, replacing, snapshot, voter } from "#/test/unit/operator/plan/observed.ts";

const VOLUMES = [0, 1, 2];
const UNREAD = rows("Unknown", "Unknown", "Unknown");
const backUp = (ordinal) => ({ kind: "BackUpSurvivor", ordinal, purpose: "Replacement" });
const choose = (ordinal, backup) => ({ kind: "ChooseSource", ordinal, backup });
const failed = (ordinal, state) => snapshot(ordinal, { state, revision: 0, raftTerm: 0, raftIndex: 0 });
const PARTIAL = { state: "Partial", raftIndex: 20 };
const SOURCE = snapshot(0, { name: "running", fromVolume: false, isSource: true });

/** Plans a replacement whose pods have stopped. */
const stopped = (replacement, { job = "Missing", ...overrides } = {}) =>
  plan(
    observed(3, {
      members: undefined,
      pods: [],
      recorded: {},
      statefulSet: { replicas: 0, templateObserved: true },
      seedRestore: { store: "s", hasStore: true, job: { kind: job } },
      ...replacing({ ordinal: undefined, volumes: UNREAD, ...replacement }),
      ...overrides,
    }),
  );

describe("before a restore overwrites a volume", () => {
  test.each([
    ["it backs it up", {}, {}, backUp(0)],
    ["it waits for the snapshot", { snapshots: [failed(0, "Pending")] }, {}, { kind: "Wait", retryMs: 5000 }],
    ["it reads no other volume", { snapshots: [snapshot(0)] }, {}, choose(0)],
    ["it needs no snapshot of an empty one", { snapshots: [failed(0, "Empty")] }, {}, choose(0)],
    ["it needs none if the data is discarded", { volumes: rows("Released", "Released", "Released") }, {}, choose(0)],
    ["it needs none of a deleted claim", {}, { claims: [claim(0, { terminating: true }), claim(1)] }, choose(0)],
    ["it passes over an unreadable one", { snapshots: [failed(0, "Unreadable")] }, {}, backUp(1)],
    ["it passes over one whose snapshot is partial", { snapshots: [snapshot(0, PARTIAL)] }, {}, backUp(1)],
    [
      "it passes over a kept copy",
      { snapshots: [snapshot(1)] },
      { claims: [claim(0, { isKept: true }), claim(1)] },
      choose(1),
    ],
    [
      "it passes over another cluster's",
      { volumes: rows("Unknown", "Released") },
      { claims: [claim(0, { isOwned: false })] },
      choose(1),
    ],
    [
      "it takes a new one if all are unreadable",
      { snapshots: VOLUMES.map((ordinal) => failed(ordinal, "Unreadable")) },
      {},
      choose(3),
    ],
    [
      "it waits for the rollback if the store fails",
      { snapshots: [failed(0, "Failed")] },
      {},
      { kind: "Wait", retryMs: 5000 },
    ],
    ["it goes on if it cannot roll back", { snapshots: [failed(0, "Failed")], wayBack: undefined }, {}, backUp(1)],
    ["it passes over a volume without a row", { volumes: UNREAD.slice(1), snapshots: [snapshot(1)] }, {}, choose(1)],
    [
      "it reads one again whose backup is gone",
      { volumes: [{ ...UNREAD[0], verdict: "SavedWhole", backup: "b" }] },
      {},
      backUp(0),
    ],
    ["it removes an earlier Job", {}, { job: "Running" }, { kind: "DeleteRestoreJob" }],
    [
      "it takes the claim that an adoption has left",
      {},
      { cluster: { adopt: "old" }, claims: [claim(0), claim(1, { isOwned: false, formerUid: "old" })] },
      { kind: "TakeClaim", ordinal: 1, uid: "c1" },
    ],
  ])("%s", (_, replacement, overrides, step) => {
    expect(stopped(replacement, overrides).step).toEqual(step);
  });

  test("it says what to release if no ordinal is left", () => {
    const claims = Array.from({ length: 7 }, (_, ordinal) => claim(ordinal, { isKept: true }));
    expect(stopped({}, { claims })).toMatchObject({
      reason: "RestoreBlocked",
      message: expect.stringContaining("data-x-0"),
    });
  });
});

const recovering = (volumes, recovery = {}) =>
  stopped(
    { cause: "Recovery", snapshots: [SOURCE, ...volumes] },
    { recovery: { isCurrent: true, snapshots: [], ...recovery } },
  );

describe("a recovery", () => {
  const NEWER = [snapshot(0), snapshot(1, { raftIndex: 19, revision: 11 }), snapshot(2)];

  test.each([
    ["reads every volume first", [snapshot(0), snapshot(1)], {}, backUp(2)],
    ["keeps its source among equals", VOLUMES.map((ordinal) => snapshot(ordinal)), {}, choose(0, "running")],
    [
      "takes the rest of the survivor's log",
      VOLUMES.map((ordinal) => snapshot(ordinal, { raftIndex: 11 })),
      { member: "x-0" },
      choose(0, "v0"),
    ],
    ["takes the newest data", NEWER, {}, choose(0, "v1")],
    ["takes no partial snapshot", NEWER.with(2, snapshot(2, PARTIAL)), {}, choose(0, "v1")],
    ["takes none of the survivor either", NEWER.with(0, snapshot(0, PARTIAL)), {}, choose(1, "v1")],
    ["takes that of a named member", NEWER.with(0, snapshot(0, PARTIAL)), { member: "x-0" }, choose(1, "v0")],
    ["prefers a later term to a longer log", NEWER.with(2, snapshot(2, { raftTerm: 3 })), {}, choose(0, "v2")],
    [
      "ignores the log of an earlier cluster",
      NEWER.with(2, snapshot(2, { raftTerm: 9, clusterId: "c0" })),
      {},
      choose(0, "v1"),
    ],
    ["takes the member that a person insists on", NEWER, { member: "x-0", insteadOf: "x-1" }, choose(0, "running")],
    [
      "overwrites no volume whose snapshot has failed",
      NEWER.with(0, failed(0, "Failed")),
      { insteadOf: "x-0" },
      choose(1, "v1"),
    ],
  ])("%s", (_, volumes, recovery, step) => {
    expect(recovering(volumes, recovery).step).toEqual(step);
  });

  test.each([
    ["has no backup", failed(2, "Failed")],
    ["is newer", snapshot(2, { raftIndex: 15 })],
  ])("needs consent for a second member that %s too", (_, second) => {
    const consenting = (insteadOf) => recovering(NEWER.with(2, second), { member: "x-0", insteadOf });
    expect(consenting("x-1")).toMatchObject({
      reason: "RecoveryBlocked",
      message: expect.stringMatching(/to x-1,x-2/),
    });
    expect(consenting("x-1, x-2").step).toEqual(choose(0, "running"));
  });

  test("names every newer member", () => {
    const { message } = recovering(NEWER.with(2, snapshot(2, { raftIndex: 15 })), { member: "x-0" });
    expect(message).toMatch(/^x-1 .* and x-2 .* have newer data than x-0/);
  });

  test.each([undefined, "x-2"])("stops for a person who has named an older member, instead of %s", (insteadOf) => {
    expect(recovering(NEWER, { member: "x-0", insteadOf })).toMatchObject({
      step: { kind: "Wait" },
      reason: "RecoveryBlocked",
      message: expect.stringContaining("x-1 (revision 11) has newer data than x-0 (revision 7)"),
    });
  });
});

const end = (backup) => ({ kind: "EndReplacement", replaced: { backup, revision: 7 } });

describe("while the new data serves", () => {
  const SEED = claim(0, { isRestored: true });
  const keep = { kind: "MarkClaim", ordinal: 1, marks: { keptCopy: "true" } };
  const REFUSED = { refusals: [{ key: "BackUpSurvivor", retryAtMs: Infinity, message: "" }] };

  test.each([
    ["a former volume is backed up", [], {}, backUp(1)],
    ["it stays meanwhile", [failed(1, "Pending")], {}, { kind: "Wait" }],
    ["it is deleted afterwards", [snapshot(1)], {}, { kind: "DeleteClaim", ordinal: 1 }],
    ["it is kept if the store fails", [failed(1, "Failed")], {}, keep],
    ["it is kept if it is unreadable", [failed(1, "Unreadable")], {}, keep],
    ["it is kept if its snapshot is partial", [snapshot(1, PARTIAL)], {}, keep],
    ["a partial snapshot replaces no other", [snapshot(0), snapshot(1, PARTIAL)], { claims: [SEED] }, end("v0")],
    ["it is kept if its backup is refused", [], REFUSED, keep],
    [
      "the cluster grows only once it is gone",
      [],
      { claims: [SEED, claim(1, { terminating: true })] },
      { kind: "Wait" },
    ],
    [
      "a second member joins on a free ordinal, while the next volume is backed up",
      [snapshot(1), failed(2, "Pending")],
      { claims: [SEED, claim(2)] },
      { kind: "ScaleStatefulSet", replicas: 2 },
    ],
    ["a volume without a row stays", [snapshot(0)], { claims: [SEED, claim(1, { uid: "new" })] }, end("v0")],
    [
      "a prefix of a newer snapshot is deleted",
      [snapshot(0), snapshot(1, { raftIndex: 11 })],
      { claims: [SEED] },
      { kind: "DeleteBackup", name: "v0" },
    ],
    ["a snapshot of another term stays", [snapshot(0), snapshot(1, { raftTerm: 3 })], { claims: [SEED] }, end("v1")],
    [
      "a snapshot of another cluster stays",
      [snapshot(0), snapshot(1, { clusterId: "c0", revision: 3 })],
      { claims: [SEED] },
      end("v0"),
    ],
  ])("%s", (_, snapshots, overrides, step) => {
    const serving = { cluster: { desired: 3 }, members: [voter(0)], pods: [pod(0)], claims: [SEED, claim(1)] };
    expect(
      plan(observed(1, { ...serving, ...replacing({ volumes: UNREAD, snapshots }), ...overrides })).step,
    ).toMatchObject(step);
  });
});
