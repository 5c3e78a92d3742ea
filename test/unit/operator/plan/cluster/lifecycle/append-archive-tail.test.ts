import { expect, test } from "vitest";
import { appendArchiveTail } from "../../../../../../operator/plan/cluster/lifecycle/append-archive-tail.ts";
import { UNREACHABLE_LIMIT_MS } from "../../../../../../operator/plan/restore/record-append.ts";
import { claim, NOW_MS, observed } from "../../observed.ts";

const LOGS = [0, 1, 2].map((ordinal) => ({ ordinal, logTerm: 2, logRevision: 20 }));

/** Returns the next step for three stopped members and an archive that ends at revision 10. */
function nextStep({ volumes = [], job = { kind: "Missing" }, tailJob, kind = "Restore", ...overrides }) {
  const observation = observed(0, {
    recorded: { voters: 3 },
    claims: [claim(0), claim(1), claim(2)],
    inPlaceRestore: { isRequested: false, inProgress: { kind, isAbandoned: false, canRollBack: true } },
    ...overrides,
  });
  const tail = { archives: [{ store: "s", revision: 10, volumes }], missingStores: [], job: tailJob };
  return appendArchiveTail(observation, { store: "s", hasStore: true, job, tail }).step;
}

test.each([
  ["is kept", { claims: [claim(0, { isKept: true }), claim(1)] }],
  ["is an old copy", { recorded: { oldCopyUid: claim(0).uid } }],
  ["is being deleted", { claims: [claim(0, { terminating: true }), claim(1)] }],
  ["is on a dead node", { claims: [claim(0, { node: { name: "n", state: "Unreachable" } }), claim(1)] }],
  ["a recovery could not read", { recovery: { volumes: [{ ordinal: 0, backup: { state: "Unreadable" } }] } }],
])("starts no Job for a claim that %s", (_name, overrides) => {
  expect(nextStep(overrides)).toEqual({ kind: "CreateRestoreJob", append: { store: "s", ordinal: 1 } });
});

test("reads a volume again for the committed revisions in its log, but only once", () => {
  const append = { store: "s", ordinal: 0, committedRevision: 20 };
  expect(nextStep({ volumes: LOGS })).toEqual({ kind: "CreateRestoreJob", append });
  const failed = { ordinal: 0, committedRevision: 20, failure: "block 7 is bad" };
  expect(nextStep({ volumes: [...LOGS, failed] }).archive).toMatchObject({
    outcome: "Unconfirmed",
    message: expect.stringContaining("data-x-0: block 7 is bad"),
  });
});

test("never takes the logs of a standby for committed", () => {
  expect(nextStep({ volumes: LOGS, kind: "Failover" }).archive.outcome).toBe("Unconfirmed");
});

test.each([
  ["an earlier restore", undefined],
  ["another volume", "s/2/0"],
])("deletes the Job of %s without recording its result", (_name, taskId) => {
  const job = { kind: "Succeeded", result: { ok: true, command: "archive-append", revision: 99 } };
  expect(nextStep({ job, tailJob: { taskId, createdMs: NOW_MS } })).toEqual({ kind: "DeleteRestoreJob" });
});

test("gives up on a store that is still unreachable after the Job's retries, without trying another volume", () => {
  const job = { kind: "Failed", reason: "StoreUnreachable", message: "no route", isTerminal: true, endedMs: NOW_MS };
  expect(nextStep({ job, tailJob: { taskId: "s/0/0", createdMs: NOW_MS } }).archive.outcome).toBe("StoreFailed");
});

test.each([
  [UNREACHABLE_LIMIT_MS - 1, undefined],
  [UNREACHABLE_LIMIT_MS, "StoreFailed"],
])("a Job that is %i ms old and has failed to reach its store has the outcome %s", (ageMs, outcome) => {
  const job = { kind: "Running", problem: { reason: "StoreUnreachable", message: "no response" }, isRetrying: true };
  expect(nextStep({ job, tailJob: { taskId: "s/0/0", createdMs: NOW_MS - ageMs } }).archive?.outcome).toBe(outcome);
});

const CREATE = { kind: "CreateRestoreJob", append: { store: "s", ordinal: 0 } };
const TIMED_OUT = { archive: { outcome: "TimedOut", message: expect.stringContaining("quota exceeded") } };

test.each([
  ["CreateRestoreJob", 179_999, CREATE],
  ["CreateRestoreJob", 180_000, TIMED_OUT],
  ["ScaleStatefulSet", 180_000, CREATE],
])("gives up on a Job that is refused for three minutes: %s is refused after %i ms", (key, ageMs, step) => {
  const operation = { type: "Bootstrap", target: "x-0", startedMs: NOW_MS - ageMs };
  expect(
    nextStep({ recorded: { voters: 3, operation }, refusals: [{ key, message: "quota exceeded" }] }),
  ).toMatchObject(step);
});

test("the restore continues after the last archive only once the Job is gone", () => {
  const tail = { archives: [{ store: "s", outcome: "Complete", volumes: [] }], missingStores: [] };
  const decide = (kind) => appendArchiveTail(observed(0), { store: "s", hasStore: true, job: { kind }, tail });
  expect(decide("Succeeded").step).toEqual({ kind: "DeleteRestoreJob" });
  expect(decide("Missing")).toBeUndefined();
});

test("starts no Job for another cluster's claim", () => {
  expect(nextStep({ claims: [claim(0, { isOwned: false }), claim(1)] }).append).toEqual({ store: "s", ordinal: 1 });
});

test.each([
  ["waits for a Job that is being deleted", false, "Wait"],
  ["deletes a Job again if its pod is stranded on a dead node", true, "DeleteRestoreJob"],
])("%s, even if it had the current task", (_name, isStranded, kind) => {
  const tailJob = { taskId: "s/0/0", createdMs: NOW_MS, isStranded };
  expect(nextStep({ job: { kind: "Terminating" }, tailJob }).kind).toBe(kind);
});
