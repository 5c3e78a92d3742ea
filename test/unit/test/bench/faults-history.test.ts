import { describe, expect, test } from "vitest";
import { failureCounts, historyFigures } from "#/test/bench/faults/figures.ts";
import { hasPassed, type Call, type History } from "#/test/bench/faults/history.ts";
import { safetyViolations, type StoredKey } from "#/test/bench/faults/safety.ts";

const FIRST: Call = { kind: "put", number: 0, startMs: 0, atMs: 10, revision: 2 };
const SECOND: Call = { kind: "put", number: 1, startMs: 20, atMs: 30, revision: 3 };
const READ: Call = { kind: "get", number: 2, startMs: 40, atMs: 50, revision: 3 };
const FAILED: Call = { kind: "put", number: 1, startMs: 20, atMs: 7020, error: "timed out after 7.0 s" };
const STORED = [key(2), key(3)];

function key(modRevision: number, version = 1): StoredKey {
  return { modRevision, version };
}

function history(calls: Call[], revisions: readonly number[]): History {
  return { calls, holders: [{ events: revisions.map((revision) => ({ revision, atMs: revision * 10 })) }] };
}

describe("the safety check of the faults benchmark", () => {
  test.each<[string, History, readonly StoredKey[], readonly string[]]>([
    ["accepts a correct history", history([FIRST, SECOND, READ], [2, 3]), STORED, []],
    ["accepts a failed put that was applied once", history([FIRST, FAILED], [2, 3]), STORED, []],
    ["accepts a read beside a put", history([FIRST, SECOND, { ...READ, startMs: 25, revision: 2 }], [2]), STORED, []],
    ["finds a lost put", history([FIRST, SECOND], [2]), [key(2)], ["put 1 was acknowledged and is lost"]],
    ["finds a repeated put", history([FIRST, FAILED], [2]), [key(2), key(4, 2)], ["put 1 was applied 2 times"]],
    [
      "finds a put at another revision",
      history([FIRST, SECOND], [2]),
      [key(2), key(4)],
      ["put 1 was acknowledged at revision 3, and is stored at 4"],
    ],
    [
      "finds a stale revision",
      history([FIRST, SECOND, { ...READ, revision: 2 }], [2, 3]),
      STORED,
      ["get 2 read revision 2 after a response with 3"],
    ],
    [
      "finds a missing key",
      history([FIRST, SECOND, { ...READ, isKeyMissing: true }], [2, 3]),
      STORED,
      ["get 2 did not find an acknowledged key"],
    ],
    ["finds a missed event", history([FIRST, SECOND], [3]), STORED, ["watch 0 got revision 3 instead of 2"]],
    ["finds a repeated event", history([FIRST, SECOND], [2, 2, 3]), STORED, ["watch 0 got revision 2 instead of 3"]],
  ])("%s", (_title, observed, stored, expected) => {
    expect(safetyViolations(observed, new Map(stored.entries()), observed.calls)).toEqual(expected);
  });
});

describe("the figures of the faults benchmark", () => {
  const late: Call = { kind: "put", number: 3, startMs: 2000, atMs: 2015, revision: 3 };
  const period = { startMs: 15, endMs: 1000 };

  test("a call or a gap that begins in the period counts until its end", () => {
    const observed = history([FIRST, READ, late, FAILED], [2, 3]);
    expect(historyFigures(observed, { ...period, killedMs: 25 })).toEqual({
      calls: 2,
      failedCalls: 1,
      failedPercent: 50,
      failedReads: 0,
      failedAfterExit: 0,
      lostLeases: 0,
      slowCalls: 1,
      slowestCallSeconds: 7,
      watchSilenceSeconds: 0.97,
      writeGapSeconds: 2,
    });
    expect(failureCounts(observed, period)).toEqual({ "put: timed out after N s": 1 });
  });

  test("the clients have passed a time only when the earlier calls have ended and the watches have caught up", () => {
    expect(hasPassed(history([FIRST, READ, late], [2, 3]), period.endMs)).toBe(false);
    expect(hasPassed(history([FIRST, READ, late, FAILED], [2]), period.endMs)).toBe(false);
    expect(hasPassed(history([FIRST, READ, late, FAILED], [2, 3]), period.endMs)).toBe(true);
  });
});
