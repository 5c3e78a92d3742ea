import { describe, expect, test } from "vitest";
import {
  archiveObstacle,
  archiveStatus,
  extraBackupCause,
  isWindowImminent,
} from "#/operator/plan/backup/archive-status.ts";
import { lastClusterId } from "#/operator/types/cluster/seeding-schema.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { at, backupWith, observedSchedule } from "./schedules.ts";

const WINDOW = { clusterID: "c1", revision: 50, recoverableFrom: at(-1000), time: at(-100) };
const UNTIMED = [{ from: at(-900), to: at(-800) }];
const PROBLEM = { reason: "StoreRefused", message: "access denied" };
const cluster = (status) => ({ ...etcdCluster(), status });
const stopped = (reason) => ({ unavailableCause: { reason, message: "why" } });
const reporting = (state = {}) => ({ state: { archive: WINDOW, ...state } });
const verified = (seconds, clusterID = "c1") => backupWith("b", { clusterID, verifiedAt: at(seconds) });

/** Returns a backup that the archiver has asked for. */
function extra(seconds, reason) {
  const annotations = { "kvorum.io/taken-for": "a gap", "kvorum.io/taken-for-reason": reason };
  return backupWith("extra", undefined, { creationTimestamp: at(seconds), annotations });
}

test.each([
  ["a cluster that serves", {}, { clusterID: "c1" }, undefined],
  ["a cluster that a restore is stopping", {}, { seeding: { request: {}, wayBack: { clusterID: "c0" } } }, undefined],
  ["a new cluster", {}, undefined, "NotFounded"],
  ["a hibernated cluster", {}, { clusterID: "c1", conditions: [{ type: "Hibernated", status: "True" }] }, "Hibernated"],
  ["a suspended schedule", { spec: { suspend: true }, obstacle: PROBLEM }, { clusterID: "c1" }, "Suspended"],
  ["a schedule that cannot start backups", { obstacle: PROBLEM }, { clusterID: "c1" }, "StoreRefused"],
])("an archiver runs only if it has something to archive: %s", (_, schedule, status, reason) => {
  expect(archiveObstacle(observedSchedule(schedule), cluster(status))?.reason).toBe(reason);
});

test("a schedule without a cluster has no obstacle to archiving beside its own", () => {
  expect(archiveObstacle(observedSchedule(), undefined)).toBeUndefined();
});

test("the archive follows the previous cluster until the restored one has an ID", () => {
  const seeding = { wayBack: { clusterID: "c0" } };
  expect(lastClusterId({ seeding })).toBe("c0");
  expect(lastClusterId({ seeding, clusterID: "c1" })).toBe("c1");
});

const base = (seconds, status = {}, metadata = {}) =>
  backupWith("b", { clusterID: "c1", revision: 50, completedAt: at(seconds), ...status }, metadata);

describe("without a report from the archiver", () => {
  test.each([
    ["False", 120, expect.stringMatching(/^why; automatic compaction waits for the archive/)],
    ["True", 0, "why"],
    [undefined, 0, "why"],
  ])("the window stays, and the lag counts from the failure: Archiving was %s", (status, lagSeconds, message) => {
    const conditions = status && [{ type: "Archiving", status, lastTransitionTime: at(-129) }];
    const observed = observedSchedule({ status: { archive: { ...WINDOW, lagSeconds: 30 }, conditions } });
    expect(archiveStatus(observed, stopped("Unschedulable"))).toEqual({
      archive: { ...WINDOW, lagSeconds },
      condition: { type: "Archiving", status: "False", reason: "Unschedulable", message },
    });
  });

  const archive = { ...WINDOW, untimed: UNTIMED };
  const windowWith = (backups, reason = "Suspended") =>
    archiveStatus(observedSchedule({ status: { archive: { ...archive, lagSeconds: 30 } }, backups }), stopped(reason))
      .archive;

  test.each(["Suspended", "Hibernated", "ClusterNotFound"])("the reason %s has no lag", (reason) => {
    expect(windowWith([base(-1000)], reason)).toEqual(archive);
  });

  test.each([
    ["the oldest that remains", [base(-200), base(-999)], { ...archive, recoverableFrom: at(-989) }],
    ["one at the window's end", [base(-110)], { ...archive, recoverableFrom: at(-100) }],
    ["one after the window's end", [base(-109)], { clusterID: "c1", revision: 50 }],
    ["not one that is being deleted", [base(-1000, {}, { deletionTimestamp: at(0) })], { clusterID: "c1" }],
    ["not another cluster's", [base(-1000, { clusterID: "c0" })], { clusterID: "c1" }],
    ["not one beyond the archive", [base(-1000, { revision: 51 })], { clusterID: "c1" }],
    ["not an unfinished one", [base(-1000, { revision: undefined })], { clusterID: "c1" }],
  ])("the window needs a backup to start from: %s", (_, backups, expected) => {
    expect(windowWith(backups)).toEqual(expected);
  });
});

const endingAt = (revision) => ({ previous: { clusterID: "c0", revision } });

describe("a report from the archiver", () => {
  test.each([
    [undefined, 0],
    [9, 0],
    [10, 10],
    [29, 20],
  ])("with a lag of %s s shows %i s", (lagSeconds, shown) => {
    const { archive } = archiveStatus(observedSchedule(), reporting({ archive: { ...WINDOW, lagSeconds } }));
    expect(archive).toEqual({ ...WINDOW, lagSeconds: shown });
  });

  const history = { lastGap: "a gap", previous: { clusterID: "older", revision: 3 } };
  const old = { clusterID: "c0", revision: 40, ...history };
  test.each([
    ["of the same cluster", { clusterID: "c1", revision: 40, ...history }, history],
    ["after a restore", old, endingAt(40)],
    ["after a cluster without an archive", { clusterID: "c0" }, endingAt(undefined)],
  ])("keeps what only the status knows: %s", (_, archive, kept) => {
    const observed = observedSchedule({ status: { archive } });
    expect(archiveStatus(observed, reporting()).archive).toEqual({ ...WINDOW, ...kept, lagSeconds: 0 });
  });

  const restorable = `the archive can restore any moment from ${at(-1000)}`;
  const backupCause = "a gap";
  test.each([
    ["a window", {}, "True Archiving", `${restorable}$`],
    [
      "untimed spans",
      { archive: { ...WINDOW, untimed: UNTIMED } },
      "True Archiving",
      "except .* status.archive.untimed$",
    ],
    [
      "skipped backups",
      { archive: { ...WINDOW, skippedBackups: 1 } },
      "True Archiving",
      "; some backups cannot be read",
    ],
    ["a wish for a backup", { backupCause }, "True Archiving", `${restorable}; a gap: .* now$`],
    ["a problem", { problem: PROBLEM, backupCause }, "False StoreRefused", "^access denied$"],
    ["a gap", { backupCause, isInterrupted: true }, "False WaitingForBackup", "^nothing after revision 50 .*; a gap: "],
    ["no base", { backupCause, archive: { clusterID: "c1" } }, "False WaitingForBackup", "^a gap: "],
    ["a gap that a backup has ended", { isInterrupted: true }, "False Starting", "first segments"],
    ["no window yet", { archive: { clusterID: "c1" } }, "False Starting", "first segments"],
  ])("sets the condition Archiving for %s", (_, state, expected, message) => {
    const { condition } = archiveStatus(observedSchedule(), reporting(state));
    expect(`${condition.status} ${condition.reason}`).toBe(expected);
    expect(condition.message).toMatch(new RegExp(message));
  });

  test.each([
    [
      { active: ["b"], backups: [backupWith("a"), backupWith("b", { message: "uploading" })] },
      "EtcdBackup b (uploading)",
    ],
    [{ active: ["b"], backups: [backupWith("b")] }, "EtcdBackup b (it is new)"],
    [{ backups: [extra(-899, "Gap")] }, `takes one at ${at(1)}`],
    [{ backups: [extra(-900, "Gap")] }, "takes one now"],
  ])("names the backup that the archiver waits for (%#)", (schedule, text) => {
    expect(
      archiveStatus(observedSchedule(schedule), reporting({ backupCause, backupReason: "Gap" })).condition.message,
    ).toContain(text);
  });
});

describe("an unscheduled backup", () => {
  const request = { backupCause: "a gap", backupReason: "Gap" };

  test("records why it was taken", () => {
    expect(extraBackupCause(observedSchedule(), reporting(request))).toEqual({
      "kvorum.io/taken-for": "a gap",
      "kvorum.io/taken-for-reason": "Gap",
    });
  });

  test.each([
    ["the archiver does not report", {}, stopped("Unschedulable")],
    ["the archiver asks for none", {}, reporting()],
    ["the archiver has a problem", {}, reporting({ ...request, problem: PROBLEM })],
    ["a backup is running", { active: ["b"] }, reporting(request)],
  ])("is not taken if %s", (_, schedule, archiver) => {
    expect(extraBackupCause(observedSchedule(schedule), archiver)).toBeUndefined();
  });

  test.each([
    ["a backup that the archiver may not have seen", verified(-14), false],
    ["a backup that it has had 15 s to see", verified(-15), true],
    ["a new backup of another cluster", verified(0, "c0"), true],
    ["a scheduled backup that has failed", backupWith("b", {}, { creationTimestamp: at(-1) }), true],
    ["a recent one for the same reason", extra(-899, "Gap"), false],
    ["one for the same reason 15 minutes ago", extra(-900, "Gap"), true],
    ["a recent one for another reason", extra(-1, "Size"), true],
  ])("is rate-limited: after %s", (_, backup, isTaken) => {
    const observed = observedSchedule({ backups: [verified(-5000), backup] });
    expect(extraBackupCause(observed, reporting(request)) !== undefined).toBe(isTaken);
  });
});

test.each([
  ["a new backup", -14, reporting({ archive: {} }), true],
  ["a backup that the archiver should have seen", -15, reporting({ archive: {} }), false],
  ["an archive that has a window", -14, reporting(), false],
  ["an archiver that does not report", -14, stopped("Unschedulable"), false],
])("a window is imminent only while the archiver discovers its first backup: %s", (_, seconds, archiver, expected) => {
  expect(isWindowImminent(observedSchedule({ backups: [backupWith("a"), verified(seconds)] }), archiver)).toBe(
    expected,
  );
});
