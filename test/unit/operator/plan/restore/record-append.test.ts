import { expect, test } from "vitest";
import { recordAppend } from "../../../../../operator/plan/restore/record-append.ts";

const EARLIER = { ordinal: 0, failure: "block 7 is bad" };
const ARCHIVE = { store: "s", revision: 10, volumes: [EARLIER] };
const LOG = { logTerm: 2, logRevision: 22 };
const succeeded = (result) => ({
  kind: "Succeeded",
  result: { ok: true, command: "archive-append", revision: 20, log: { term: 2, revision: 22 }, ...result },
});
const recorded = (job, ageMs = 0) => recordAppend(ARCHIVE, { store: "s", ordinal: 1 }, job, ageMs);
const failure = (text) => ({ failure: expect.stringContaining(text) });

test.each([
  ["has appended writes", succeeded({}), LOG, { revision: 20 }],
  ["cannot read the log", succeeded({ log: undefined }), failure("WAL"), { revision: 20 }],
  [
    "finds the history compacted",
    succeeded({ obstacle: "Compacted" }),
    LOG,
    { revision: 20, outcome: "Compacted", message: expect.stringContaining("after revision 20") },
  ],
  [
    "finds no backup",
    succeeded({ obstacle: "NoBackup", revision: 0 }),
    LOG,
    { outcome: "NoBackup", message: expect.stringContaining("no backup") },
  ],
  ["has lost its result", { kind: "Succeeded" }, failure("unknown"), {}],
  ["has the result of another command", succeeded({ command: "restore-fetch" }), failure("unknown"), {}],
  ["has a result that is an error", succeeded({ ok: false }), failure("unknown"), {}],
  [
    "fails on its volume",
    { kind: "Failed", reason: "Damaged", message: "e".repeat(301) },
    { failure: "e".repeat(300) },
    {},
  ],
  ["is stranded", { kind: "Running", strandedOn: "n1" }, failure("node n1"), {}],
])("the archive's record gains the attempt of a Job that %s", (_, job, volume, fields) => {
  expect(recorded(job)).toEqual({ ...ARCHIVE, ...fields, volumes: [EARLIER, { ordinal: 1, ...volume }] });
});

test("a running Job gets 15 minutes", () => {
  const job = { kind: "Running", problem: { reason: "Unschedulable", message: "no node fits" } };
  expect([recorded(job, 899_999), recorded({ kind: "Terminating" }, 900_000)]).toEqual([undefined, undefined]);
  expect(recorded(job, 900_000)).toEqual({
    ...ARCHIVE,
    outcome: "TimedOut",
    message: expect.stringMatching(/15 minutes: no node fits$/),
  });
});
