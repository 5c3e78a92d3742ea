import { expect, test } from "vitest";
import { backupStep } from "#/operator/plan/backup/backup-step.ts";
import { ANNOTATIONS } from "#/operator/types/names.ts";
import { NOW_MS } from "../observed.ts";
import { at, backupWith } from "./schedules.ts";

const ORIGIN = { clusterUid: "u", clusterId: "c1", endpoints: ["e"], allowWithoutQuorum: false };
const TARGET = { key: "ns/x/u/b/snapshot.db", clusterUID: "u", clusterID: "c1", member: "x-1" };
const SOURCE = { kind: "Ready", member: "x-1", ...ORIGIN };

function stepOf(status, upload, { annotations, ...overrides } = {}) {
  const backup = backupWith("b", status, { annotations });
  return backupStep({ nowMs: NOW_MS, backup, source: SOURCE, hasStore: true, upload, ...overrides });
}

const RECORD = { kind: "RecordTarget", target: TARGET };
const CREATE = { kind: "CreateJob", key: TARGET.key, ...ORIGIN };
const NO_SPACE = { reason: "NoSpace", message: "too small" };
const annotations = { [ANNOTATIONS.snapshot]: '{"of":"b/x/s","status":{"phase":"Verified"}}' };

test.each([
  ["first records its target", undefined, {}, RECORD],
  ["records another key", { ...TARGET, key: "old" }, {}, RECORD],
  ["records another cluster", { ...TARGET, clusterUID: "old" }, {}, RECORD],
  ["then gets its Job", TARGET, {}, CREATE],
  ["gives its Job the volume", TARGET, { source: { ...SOURCE, claim: "data-x-1" } }, { ...CREATE, claim: "data-x-1" }],
  ["gets no Job that cannot fit", TARGET, { spaceProblem: NO_SPACE }, { kind: "Fail", ...NO_SPACE }],
  ["is not taken for a copy once it has begun", { ...TARGET, phase: "Pending" }, { annotations }, CREATE],
])("a backup %s", (_, status, overrides, step) => {
  expect(stepOf(status, { kind: "Missing" }, overrides)).toStrictEqual(step);
});

test("a copy of a finished backup takes no snapshot", () => {
  expect(stepOf(undefined, { kind: "Missing" }, { annotations }).kind).toBe("Recognize");
});

test.each([
  [{ ok: true, command: "backup-upload" }, "Record"],
  [{ ok: false, command: "backup-upload" }, "DeleteJob"],
  [{ ok: true, command: "backup-delete" }, "DeleteJob"],
])("only the success of an upload is recorded: %j", (result, kind) => {
  expect(stepOf({ phase: "Running" }, { kind: "Succeeded", result }).kind).toBe(kind);
});

const verified = (seconds) => ({ phase: "Verified", completedAt: at(-seconds) });
const failed = (seconds) => ({ phase: "Failed", conditions: [{ type: "Failed", lastTransitionTime: at(-seconds) }] });
const [DELETE, KEEP] = [{ kind: "DeleteJob" }, { kind: "None", retryMs: 1000 }];

test.each([
  ["stays for an hour after a success", verified(3599), { kind: "Succeeded" }, KEEP],
  ["goes after that hour", verified(3600), { kind: "Succeeded" }, DELETE],
  ["stays for a day after a failure", failed(86_399), { kind: "Failed", isTerminal: true }, KEEP],
  ["goes after that day", failed(86_400), { kind: "Failed", isTerminal: true }, DELETE],
  ["goes at once if it still runs", failed(0), { kind: "Running" }, DELETE],
  ["goes at once if Kubernetes would retry it", failed(0), { kind: "Failed", isTerminal: false }, DELETE],
  ["goes at once if a sidecar holds it", verified(0), { kind: "Succeeded", isHeldBySidecar: true }, DELETE],
  ["is not deleted twice", verified(3600), { kind: "Terminating" }, { kind: "None" }],
  ["is not created again", verified(3600), { kind: "Missing" }, { kind: "None" }],
])("the Job of a finished backup %s", (_, status, upload, step) => {
  expect(stepOf(status, upload)).toEqual(step);
});

const VOLUME_BACKUP = backupWith("b", { phase: "Running" });
const fromVolume = { backup: { ...VOLUME_BACKUP, spec: { ...VOLUME_BACKUP.spec, fromVolume: true } } };

test.each([
  ["cannot be scheduled", "Unschedulable", {}, "VolumeUnreachable"],
  ["does not start", "JobNotStarted", {}, "VolumeUnreachable"],
  ["fails for another reason", "StoreRefused", {}, "StoreRefused"],
  ["also needs the store's volume", "Unschedulable", { isStoreOnVolume: true }, "Unschedulable"],
  ["also needs a scratch volume", "Unschedulable", { hasScratch: true }, "Unschedulable"],
])(
  "a member's volume counts as unreachable only if nothing else explains it: the Job %s",
  (_, reason, rest, result) => {
    const step = stepOf(undefined, { kind: "Failed", reason, message: "" }, { ...fromVolume, ...rest });
    expect(step).toMatchObject({ kind: "Fail", reason: result });
  },
);

test("a finished Job with a scratch volume goes at once, so that its claim is released", () => {
  expect(stepOf(verified(0), { kind: "Succeeded" }, { hasScratch: true })).toEqual(DELETE);
});
