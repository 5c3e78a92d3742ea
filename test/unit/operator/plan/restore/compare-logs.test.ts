import { expect, test } from "vitest";
import { acknowledgedLimit, committedEnd } from "../../../../../operator/plan/restore/compare-logs.ts";

/** Parses logs such as "2:10", which ends in term 2 at revision 10. A dash is a volume that cannot be read. */
const volumes = (text: string) =>
  text.split(" ").map((log, ordinal) => {
    const [logTerm, logRevision] = log.split(":").map(Number);
    return log === "-" ? { ordinal, failure: "damaged" } : { ordinal, logTerm, logRevision };
  });

test.each([
  ["a sole voter commits its whole log", 1, 0, "2:10", 10, 10],
  ["one log of three proves nothing", 3, 0, "2:10", Infinity, undefined],
  ["the third log may share the longer log's last write", 3, 0, "2:10 2:8 -", 10, 8],
  ["a write that only the leader has was not acknowledged", 3, 0, "2:10 2:8 2:9", 9, 9],
  ["a deposed leader's longer log does not count", 3, 0, "2:30 3:9 3:10", 10, 9],
  ["logs that end in different terms prove no commit", 3, 0, "2:10 3:10 4:10", 10, undefined],
  ["two logs of five are no majority", 5, 0, "2:10 2:10 2:7 2:7 2:7", 7, 7],
  ["three logs of five hold every acknowledged write", 5, 0, "2:10 2:9 2:8", 10, 8],
  ["a learner's copy does not commit a write", 3, 1, "2:10 2:10 2:8 2:8", 10, 8],
  ["one of two logs may be the learner's", 3, 1, "2:10 2:10", Infinity, undefined],
])("%s", (_name, voters, others, logs, limit, committed) => {
  expect(acknowledgedLimit(volumes(logs), { voters, others })).toBe(limit);
  expect(committedEnd(volumes(logs), { voters, others })?.committedRevision).toBe(committed);
});

test("names a member whose log is in the majority's term, and counts a volume that was read twice once", () => {
  const membership = { voters: 3, others: 0 };
  expect(committedEnd(volumes("2:9 3:9 3:9"), membership)?.ordinal).toBe(1);
  const twice = [...volumes("2:10"), { ordinal: 0, logTerm: 2, logRevision: 10, committedRevision: 10 }];
  expect([acknowledgedLimit(twice, membership), committedEnd(twice, membership)]).toEqual([Infinity, undefined]);
});
