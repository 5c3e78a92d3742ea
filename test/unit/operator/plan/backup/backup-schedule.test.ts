import { describe, expect, test } from "vitest";
import {
  scheduleCursorMs,
  scheduleDecision,
  type ScheduleCursorState,
  type ScheduleObservation,
} from "#/operator/plan/backup/backup-schedule.ts";

const at = (text: string): number => Date.parse(`2026-11-01T${text}Z`);

describe("a schedule's cursor, which is the time after which it looks for due backups", () => {
  const state: ScheduleCursorState = {
    nowMs: at("10:30:00"),
    createdMs: at("09:00:00"),
    statusWritten: "Current",
    nextMs: at("11:00:00"),
  };
  test.each<readonly [what: string, change: Partial<ScheduleCursorState>, expectedMs: number]>([
    ["is the creation time for a new schedule", { statusWritten: "Never", nextMs: undefined }, at("09:00:00")],
    ["is just before the next scheduled time while that is in the future", {}, at("11:00:00") - 1],
    ["is just before a scheduled time that passed between reconciles", { nextMs: at("10:00:00") }, at("10:00:00") - 1],
    ["is the current time after a suspension", { nextMs: undefined }, at("10:30:00")],
    ["is the current time after a spec change", { statusWritten: "Before" }, at("10:30:00")],
    [
      "is just before a scheduled time that was already due when the spec changed",
      { statusWritten: "Before", nextMs: at("10:00:00") },
      at("10:00:00") - 1,
    ],
  ])("the cursor %s", (_name, change, expectedMs) => {
    expect(scheduleCursorMs({ ...state, ...change })).toBe(expectedMs);
  });
});

describe("a schedule", () => {
  const observation: ScheduleObservation = {
    nowMs: at("12:00:10"),
    dueMs: [at("12:00:00")],
    timesWithBackupMs: [],
    startingDeadlineMs: undefined,
    active: [],
    obstacle: undefined,
  };
  test.each<
    readonly [what: string, change: Partial<ScheduleObservation>, expectedStart: string | undefined, skips: string[]]
  >([
    ["starts a backup that is due", {}, "12:00:00", []],
    ["does nothing if no backup is due", { dueMs: [] }, undefined, []],
    [
      "starts the newest of several due backups and skips the others",
      { dueMs: [at("10:00:00"), at("11:00:00"), at("12:00:00")] },
      "12:00:00",
      [
        "2: skipped 2 backups due from 2026-11-01T10:00:00Z to 2026-11-01T11:00:00Z: the scheduled time was missed, and a later backup replaces it",
      ],
    ],
    ["does not repeat a backup that it started before a crash", { timesWithBackupMs: [at("12:00:00")] }, undefined, []],
    [
      "starts a backup that became due after the one it started before a crash",
      { dueMs: [at("11:00:00"), at("12:00:00")], timesWithBackupMs: [at("11:00:00")] },
      "12:00:00",
      [],
    ],
    [
      "skips a due backup if a later one already exists",
      { dueMs: [at("11:00:00"), at("12:00:00")], timesWithBackupMs: [at("12:00:00")] },
      undefined,
      [
        "1: skipped the backup due at 2026-11-01T11:00:00Z: the scheduled time was missed, and a later backup replaces it",
      ],
    ],
    [
      "skips a due backup while another one runs",
      { active: ["h-1"] },
      undefined,
      ["1: skipped the backup due at 2026-11-01T12:00:00Z: h-1 is still running, and concurrencyPolicy is Forbid"],
    ],
    [
      "skips a backup that has missed its starting deadline",
      { startingDeadlineMs: 9000 },
      undefined,
      [
        "1: skipped the backup due at 2026-11-01T12:00:00Z: it is 10 seconds late, and startingDeadlineSeconds allows 9 seconds",
      ],
    ],
    ["starts a backup exactly at its starting deadline", { startingDeadlineMs: 10_000 }, "12:00:00", []],
    [
      "skips a backup that cannot be started",
      { obstacle: "EtcdCluster x does not exist" },
      undefined,
      ["1: skipped the backup due at 2026-11-01T12:00:00Z: EtcdCluster x does not exist"],
    ],
  ])("a schedule %s", (_name, change, expectedStart, skips) => {
    const decision = scheduleDecision({ ...observation, ...change });
    expect(decision.backupTimeMs).toBe(expectedStart === undefined ? undefined : at(expectedStart));
    expect(decision.skips.map(({ count, note }) => `${String(count)}: ${note}`)).toEqual(skips);
  });
});
