import { describe, expect, test } from "vitest";
import {
  scheduleCursorMs,
  scheduleDecision,
  type ScheduleCursorState,
  type ScheduleObservation,
} from "../../../../../operator/plan/backup/backup-schedule.ts";

const at = (text: string): number => Date.parse(`2026-11-01T${text}Z`);

describe("from when on the times of a schedule count", () => {
  const state: ScheduleCursorState = {
    nowMs: at("10:30:00"),
    createdMs: at("09:00:00"),
    seen: "Current",
    nextMs: at("11:00:00"),
  };
  test.each<readonly [what: string, change: Partial<ScheduleCursorState>, expectedMs: number]>([
    ["a new one: from when it was made", { seen: "Never", nextMs: undefined }, at("09:00:00")],
    ["one that waits for its next time: from right before that", {}, at("11:00:00") - 1],
    [
      "one whose time has come while nobody looked: from right before that",
      { nextMs: at("10:00:00") },
      at("10:00:00") - 1,
    ],
    ["one that was suspended: from now", { nextMs: undefined }, at("10:30:00")],
    ["one that was changed: from now", { seen: "Before" }, at("10:30:00")],
    [
      "one that was changed after its time had come: from right before that",
      { seen: "Before", nextMs: at("10:00:00") },
      at("10:00:00") - 1,
    ],
  ])("%s", (_name, change, expectedMs) => {
    expect(scheduleCursorMs({ ...state, ...change })).toBe(expectedMs);
  });
});

describe("the times of a schedule that have come", () => {
  const observation: ScheduleObservation = {
    nowMs: at("12:00:10"),
    dueMs: [at("12:00:00")],
    begunMs: [],
    startingDeadlineMs: undefined,
    active: [],
    obstacle: undefined,
  };
  test.each<
    readonly [what: string, change: Partial<ScheduleObservation>, expectedStart: string | undefined, skips: string[]]
  >([
    ["one: it is begun", {}, "12:00:00", []],
    ["none: nothing happens", { dueMs: [] }, undefined, []],
    [
      "several: the newest is begun, the others are skipped",
      { dueMs: [at("10:00:00"), at("11:00:00"), at("12:00:00")] },
      "12:00:00",
      [
        "2: skipped 2 backups due from 2026-11-01T10:00:00Z to 2026-11-01T11:00:00Z: the scheduled time was missed, and a later backup replaces it",
      ],
    ],
    ["one that was begun before a crash: it is not begun again", { begunMs: [at("12:00:00")] }, undefined, []],
    [
      "one that was begun before a crash, and another one since: that is begun",
      { dueMs: [at("11:00:00"), at("12:00:00")], begunMs: [at("11:00:00")] },
      "12:00:00",
      [],
    ],
    [
      "one for whose successor there is a backup: it is skipped",
      { dueMs: [at("11:00:00"), at("12:00:00")], begunMs: [at("12:00:00")] },
      undefined,
      [
        "1: skipped the backup due at 2026-11-01T11:00:00Z: the scheduled time was missed, and a later backup replaces it",
      ],
    ],
    [
      "one while another backup runs: it is skipped",
      { active: ["h-1"] },
      undefined,
      ["1: skipped the backup due at 2026-11-01T12:00:00Z: h-1 is still running, and concurrencyPolicy is Forbid"],
    ],
    [
      "one too late: it is skipped",
      { startingDeadlineMs: 9000 },
      undefined,
      [
        "1: skipped the backup due at 2026-11-01T12:00:00Z: it is 10 seconds late, and startingDeadlineSeconds allows 9 seconds",
      ],
    ],
    ["one just in time: it is begun", { startingDeadlineMs: 10_000 }, "12:00:00", []],
    [
      "one that cannot be begun: it is skipped",
      { obstacle: "EtcdCluster x does not exist" },
      undefined,
      ["1: skipped the backup due at 2026-11-01T12:00:00Z: EtcdCluster x does not exist"],
    ],
  ])("%s", (_name, change, expectedStart, skips) => {
    const decision = scheduleDecision({ ...observation, ...change });
    expect(decision.beginMs).toBe(expectedStart === undefined ? undefined : at(expectedStart));
    expect(decision.skips.map(({ count, note }) => `${String(count)}: ${note}`)).toEqual(skips);
  });
});
