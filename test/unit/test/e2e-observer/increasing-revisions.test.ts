import { describe, expect, test } from "vitest";
import { increasingRevisions } from "#/test/e2e/observer/increasing-revisions.ts";

describe("I5: a watcher's revisions strictly increase", () => {
  test("accepts increasing revisions", () => {
    expect(increasingRevisions([])).toEqual([]);
    expect(increasingRevisions([2, 3, 7])).toEqual([]);
  });

  test.each([
    [[2, 5, 4, 6], "after an event of revision 5 came one of 4"],
    [[2, 3, 3], "after an event of revision 3 came one of 3"],
  ])("reports a violation for the revisions %j", (revisions, violation) => {
    expect(increasingRevisions(revisions)).toEqual([violation]);
  });
});
