import { expect, test } from "vitest";
import { claim, observed } from "../../observed.ts";

const operation = { type: "Bootstrap", phase: "ScaleStatefulSet" };

/** Plans a recovery that has to back up the volume at `ordinal`, and then that of x-2. */
function decide(state, { kind = "Recovery", ordinal = 1, marks = {} } = {}) {
  const volumes = [{ ordinal, backup: state && { name: "b", state, message: "why" } }, { ordinal: 2 }];
  const claims = [marks ? claim(ordinal, marks) : [], claim(2)].flat();
  return backUpVolumes(
    observed(3, { claims, recorded: { operation }, recovery: { volumes }, inPlaceRestore: { inProgress: { kind } } }),
  );
}

test.each([
  ["has no backup", undefined, {}, 1],
  ["is backed up", "Verified", {}, 2],
  ["is backed up in a failover", "Verified", { kind: "Failover" }, 2],
  ["is unreadable", "Unreadable", {}, 2],
  ["is unreadable, and a failover has kept it", "Unreadable", { kind: "Failover", marks: { isKept: true } }, 2],
  ["is being deleted", "Failed", { marks: { terminating: true } }, 2],
  ["is gone", "Pending", { marks: false }, 2],
])("a recovery backs up one volume at a time: the first one %s", (_, state, options, ordinal) => {
  const decision = decide(state, options);
  expect([decision.step, decision.operation]).toEqual([
    { kind: "BackUpSurvivor", ordinal, fromVolume: true },
    operation,
  ]);
});

test.each([
  [
    "Pending",
    { marks: { node: { name: "n" } } },
    "Recovering",
    /on the node n is lost, run "kubectl delete pvc data-x-1/,
  ],
  ["Failed", {}, "RecoveryBlocked", /increase spec.recovery.attempt.*kubectl delete pvc data-x-1/],
  ["Unreadable", { kind: "Failover", ordinal: 0 }, "RecoveryBlocked", /fail over without a store.*pvc data-x-0/],
])("a recovery replaces no data while a volume's backup is %s", (state, options, reason, remedy) => {
  expect(decide(state, options)).toMatchObject({
    step: { kind: "Wait" },
    reason,
    message: expect.stringMatching(remedy),
  });
});

test("a failover keeps an unreadable volume that the restore does not need", () => {
  expect(decide("Unreadable", { kind: "Failover" }).step).toEqual({
    kind: "MarkClaim",
    ordinal: 1,
    uid: "c1",
    marks: { keptCopy: "true" },
  });
});

test("a recovery does not back up a kept copy, because it does not replace it", () => {
  const claims = [claim(0), claim(1, { isKept: true }), claim(2)];
  expect(volumesNeedingBackup(observed(3, { pods: [], claims }))).toEqual([0, 2]);
});

test.each([
  ["Missing", "UseSurvivorVolume"],
  ["Running", undefined],
])("a recovery changes to a newer backup only before its restore begins: the Job is %s", (job, kind) => {
  const volumes = [{ ordinal: 1, backup: { name: "b", ordinal: 1, state: "Verified", raftIndex: 11 } }];
  const recovery = { member: "x-1", backups: [{ ordinal: 1, raftIndex: 10 }], volumes };
  expect(useSurvivorVolume(observed(3, { recovery, seedRestore: { job: { kind: job } } }))?.step.kind).toBe(kind);
});
