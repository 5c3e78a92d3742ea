import { describe, expect, test } from "vitest";
import {
  backupToRehearse,
  dueReport,
  isRehearsalDue,
  jobReport,
  pendingReport,
} from "#/operator/plan/backup/rehearsal.ts";
import { NOW_MS } from "../observed.ts";
import { at, backupWith, observedSchedule } from "./schedules.ts";

const NEXT_MS = NOW_MS + 7_200_000;
const LAST = { backup: "a", revision: 5, time: at(-500), seconds: 9 };
const REHEARSAL = { nextTime: at(1), backup: "a", jobUID: "j1" };
const earlier = (status) => ({ type: "Restorable", status, reason: "Earlier", message: "as before" });
const unknown = (reason, message) => ({ type: "Restorable", status: "Unknown", reason, message });

/** Returns a schedule whose last rehearsal has left the condition Restorable with this status. */
function after(restorable, { observedGeneration = 1, ...rehearsal } = {}, overrides = {}) {
  const status = {
    observedGeneration,
    rehearsal: { ...REHEARSAL, ...rehearsal },
    lastRehearsal: LAST,
    conditions: [earlier(restorable)],
  };
  return observedSchedule({ status, ...overrides });
}

test.each([
  ["none has run", observedSchedule(), true],
  ["its time has come", after("True", { nextTime: at(0) }), true],
  ["its time has not come", after("True"), false],
  ["the last one has failed", after("False"), false],
  ["the spec has changed after a failure", after("False", { observedGeneration: 0 }), true],
  ["the spec has changed after an unknown result", after("Unknown", { observedGeneration: 0 }), true],
  ["the spec has changed after a success", after("True", { observedGeneration: 0 }), false],
])("a rehearsal is due at its time, or after an attempted fix: %s", (_, observed, isDue) => {
  expect(isRehearsalDue(observed)).toBe(isDue);
});

test.each([
  ["True", "new", "old"],
  ["True", "old", "new"],
  ["True", "middle", "old"],
  ["True", "deleted", "new"],
  ["False", "old", "old"],
  ["Unknown", "middle", "middle"],
  ["False", "deleted", "new"],
])("with Restorable %s for the %s backup, the %s one is rehearsed next", (restorable, backup, next) => {
  const finishedBackups = Object.entries({ middle: 2, new: 3, failed: 4, old: 1 }).map(([name, endedMs]) => ({
    name,
    endedMs,
    outcome: name === "failed" ? "Failed" : "Verified",
  }));
  const backups = finishedBackups.map(({ name }) => backupWith(name));
  expect(backupToRehearse(after(restorable, { backup }, { finishedBackups, backups })).metadata.name).toBe(next);
});

describe("without a new result", () => {
  const problem = { reason: "NoBackup", message: "nothing to restore" };
  test.each([
    ["the first rehearsal is announced", observedSchedule(), undefined, unknown("Rehearsing", expect.any(String))],
    [
      "an obstacle that has gone is dropped",
      after("Unknown", { jobUID: undefined }),
      undefined,
      unknown("Rehearsing", expect.any(String)),
    ],
    ["a success stays", after("True"), undefined, earlier("True")],
    ["an obstacle replaces a success", after("True"), problem, unknown("NoBackup", "nothing to restore")],
    ["an obstacle does not hide a failure", after("False"), problem, earlier("False")],
  ])("%s", (_, { schedule }, obstacle, condition) => {
    expect(pendingReport(schedule, NEXT_MS, obstacle).condition).toEqual(condition);
  });

  test.each([
    ["True", 0, 7200],
    ["True", 1, 1],
    ["False", 0, 1],
  ])(
    "only a change of the spec after a success moves the next time: Restorable %s at generation %i",
    (restorable, observedGeneration, seconds) => {
      const { schedule } = after(restorable, { observedGeneration, progress: { step: "Downloading" } });
      expect(pendingReport(schedule, NEXT_MS).rehearsal).toEqual({ ...REHEARSAL, nextTime: at(seconds) });
    },
  );

  test("an abandoned rehearsal is due again at once", () => {
    expect(dueReport(after("True").schedule, NOW_MS)).toEqual({
      rehearsal: { ...REHEARSAL, nextTime: at(0) },
      lastRehearsal: LAST,
      condition: earlier("True"),
    });
  });
});

const reportOf = (outcome, { observed = after("True"), hasArchive = false, nextMs = NEXT_MS } = {}) =>
  jobReport(observed, { uid: "j2", backup: "b", hasArchive, createdMs: NOW_MS - 60_000, outcome }, nextMs);

const failed = (reason, message = "why") => ({ kind: "Failed", reason, message });

describe("a rehearsal's Job", () => {
  const RESULT = { ok: true, command: "rehearse", revision: 70, readyAt: at(-18) };

  test.each([
    [undefined, earlier("True")],
    ["StoreUnreachable", earlier("True")],
    ["Unschedulable", unknown("Unschedulable", "why")],
  ])("that runs shows its progress, and only a problem that is no verdict: %s", (reason, condition) => {
    const progress = { step: "Downloading" };
    expect(reportOf({ kind: "Running", progress, problem: reason && { reason, message: "why" } })).toEqual({
      rehearsal: { ...REHEARSAL, progress },
      lastRehearsal: LAST,
      condition,
    });
  });

  test.each([
    [-18, 42],
    [-61, 0],
  ])("that is ready at %i s by its own clock has taken %i s", (ready, seconds) => {
    expect(reportOf({ kind: "Succeeded", result: { ...RESULT, readyAt: at(ready) } })).toEqual({
      rehearsal: { nextTime: at(7200), backup: "b", jobUID: "j2" },
      lastRehearsal: { backup: "b", revision: 70, time: at(ready), seconds },
      condition: {
        type: "Restorable",
        status: "True",
        reason: "Rehearsed",
        message: expect.stringContaining(`b was restored in ${seconds} s`),
      },
    });
  });

  test.each([
    [{}, false, undefined, []],
    [{ archive: {} }, true, undefined, [expect.stringContaining("includes a rebuild")]],
    [{ archive: {} }, false, "memory is short", ["The archive was not checked", "memory is short"]],
  ])("that succeeds says what it has covered (%#)", (spec, hasArchive, warning, sentences) => {
    const { condition } = reportOf(
      { kind: "Succeeded", result: { ...RESULT, warning } },
      { observed: observedSchedule({ spec }), hasArchive },
    );
    expect(condition.message.split(". ").slice(1)).toEqual(sentences);
  });

  test.each([
    [failed("Damaged"), "False", "Damaged", /^b cannot be restored: why. Set the deletionPolicy/],
    [failed("OOMKilled"), "False", "OOMKilled", /why. Raise the memory limit/],
    [
      failed("ArchiveBroken"),
      "False",
      "ArchiveBroken",
      /^the revision in status.archive cannot be restored: why. Find/,
    ],
    [failed("KeyNotFound"), "False", "KeyNotFound", /^b cannot be restored: why$/],
    [failed("Evicted"), "Unknown", "Evicted", /of b did not finish: why$/],
    [{ kind: "Succeeded", result: undefined }, "Unknown", "ResultLost", /pod was deleted/],
    [{ kind: "Succeeded", result: { ...RESULT, ok: false } }, "Unknown", "ResultLost", /pod was deleted/],
  ])(
    "that does not pass is repeated within an hour, and blames the backup only with proof (%#)",
    (outcome, status, reason, text) => {
      expect(reportOf(outcome)).toEqual({
        rehearsal: { nextTime: at(3600), backup: "b", jobUID: "j2" },
        lastRehearsal: LAST,
        condition: { type: "Restorable", status, reason, message: expect.stringMatching(text) },
      });
    },
  );

  test("that fails is repeated at the scheduled time if that comes sooner", () => {
    expect(reportOf(failed("Damaged"), { nextMs: NOW_MS + 60_000 }).rehearsal.nextTime).toBe(at(60));
  });
});
